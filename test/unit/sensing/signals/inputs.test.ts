import { expect } from 'chai'
import { Zone } from '../../../../node/base/host/time-zone.ts'
import { parseLines } from '../../../../node/sensing/signals/inputs/selection.ts'
import { parsePayload } from '../../../../node/sensing/signals/inputs/payload.ts'
import { brokerOf, checkSettings } from '../../../../node/sensing/signals/settings.ts'

describe('line protocol', () => {
  it('reads escapes, strings, integers, comments and Windows line ends', () => {
    const text = [
      '\uFEFF# a comment',
      'my\\ room,at=a\\,b,b=1 note="x, y=\\"z\\" 1",value=1.5 1800000000000000000',
      '',
      'my\\ room,b=1,at=a\\,b value=-2i 1800000001000000000',
      'my\\ room,b=1,at=a\\,b  value=3e2,other=nan',
      'my\\ room,b=1,at=a\\,b value=7,value=true',
    ].join('\r\n')
    const { values, times, bad } = parseLines(text, {}, 'ns')
    expect([values, bad]).to.deep.equal([[1.5, -2, 300, 1], 0])
    expect(times[1]).to.be.closeTo(1_800_000_001, 1e-6)
  })

  it('reads a text with line breaks as one field', () => {
    const text = 'm note="a\nm value=9\nb",value=2 1800000001\nm value=3,note="a\nb" 1800000002\njunk'
    const { values, times, problems } = parseLines(text, {}, 's')
    expect([values, times]).to.deep.equal([
      [2, 3, NaN],
      [1_800_000_001, 1_800_000_002, NaN],
    ])
    expect(problems[0]).to.match(/^line 6: /)
  })

  it('counts the lines that a stray quote takes with it, also for another series', () => {
    for (const text of ['x n="a\nm value=1\nm value=2\n', 'm value=1,n="a 1800000001\n\nm value=2,n="b 1800000002']) {
      const { values, bad, problems } = parseLines(text, { measurement: 'm' }, 's')
      expect([values, bad]).to.deep.equal([[NaN], 3])
      expect(problems[0]).to.contain('all lines up to 3')
    }
  })

  it('names each bad line, and keeps the others', () => {
    const wrong = ['junk', 'm v=1,5', 'm v="on"', 'm v=1 soon', 'm v=1 1800000000', 'm a=1,b=2', 'm v=1e999']
    const lines = ['m v=1', ...wrong, 'm v=9007199254740993i', 'm v=1 946684805000000000', 'm,a= v=1', 'm v=2']
    const { values, problems } = parseLines(lines.join('\n'), {}, 'ns')
    expect(values.filter(Number.isFinite)).to.deep.equal([1, 2])
    expect(problems.map((text) => text.split(':')[0])).to.deep.equal(
      [2, 3, 4, 5, 6, 7, 8, 9, 10, 11].map((line) => `line ${line}`),
    )
    expect(problems[4]).to.contain('precision')
    expect(problems[8]).to.contain('has not been set')
  })

  it('selects one series and one field, and says so if none matches', () => {
    const selection = { measurement: 'a b', tag: { at: 'x,y' }, field: 'v' }
    const text = 'a\\ b,at=x\\,y u=1,v=2\na\\ b,at=z v=3\nc,at=x\\,y v=4\na\\ b,at=x\\,y u=5'
    expect(parseLines(text, selection, 's')).to.deep.include({ values: [2], bad: 0 })
    expect(parseLines('m u=1', { field: 'v' }, 's').miss.text).to.equal('line 1: there is no field "v"')
    expect(parseLines('m,at=a u=1', { tag: { at: 'b' } }, 's').miss.text).to.match(/"m,at=a".* --tag at=b$/)
  })

  it('refuses another series or field than that of the first reading', () => {
    const first = parseLines('t,room=kitchen c=21\nt,room=freezer c=-18\nt,room=kitchen rh=40', {}, 's')
    expect(first).to.deep.include({ values: [21], bad: 2, source: { series: 't,room=kitchen', field: 'c' } })
    expect(first.problems.join()).to.match(/freezer.*--tag.*"rh".*--field/)
    expect(parseLines('t,room=freezer c=-18', {}, 's', first.source)).to.deep.include({ values: [], bad: 1 })
  })
})

describe('an MQTT message', () => {
  for (const [text, selection, values] of [
    [' +21.5\r\n', {}, [21.5]],
    ['{"value":"7"}', {}, [7]],
    ['{"a":{"b":2}}', { field: 'a.b' }, [2]],
    ['ON', {}, [1]],
    ['{"POWER":"off"}', { field: 'POWER' }, [0]],
    ['{"air":{"pm2.5":{"mean":4}}}', { field: 'air.pm2.5.mean' }, [4]],
    ['{"power":[4,5,6]}', { field: 'power.1' }, [5]],
    ['[4,5,6]', { field: '2' }, [6]],
    ['{"energy":5}', { field: 'power', timeField: 't' }, []],
    ['-60', { field: 'power' }, []],
    ['[4,5,6]', { field: '3', rateHz: 1 }, []],
    ['{"a":nan,"b":-Infinity,"nan":"inf \\" nan","c":ovf,"value":4}', {}, [4]],
    ['Online', { field: 'power' }, []],
    ['[1,null,3]', { rateHz: 10 }, [1, NaN, 3]],
  ])
    it(`may be ${text.trim()}`, () => expect(parsePayload(text, selection)).to.deep.include({ values, problems: [] }))

  it('may carry times in any unit', () => {
    for (const t of [
      1_800_000_000.000_25,
      1_800_000_000_000.25,
      1_800_000_000_000_250,
      '2027-01-15T09:00:00.00025+01:00',
    ]) {
      const { times } = parsePayload(JSON.stringify({ t, value: [1, 2] }), { timeField: 't', rateHz: 2 })
      expect(times[1]).to.be.closeTo(1_800_000_000.500_25, 1e-6)
    }
  })

  it('takes a local time that occurs twice for the one nearer to its arrival', () => {
    const message = JSON.stringify({ t: '2026-10-25T02:30:00', value: 1 })
    for (const arrivedMs of [Date.UTC(2026, 9, 25, 0, 30), Date.UTC(2026, 9, 25, 1, 30)]) {
      const { times } = parsePayload(message, { timeField: 't', zone: new Zone('Europe/Berlin'), arrivedMs })
      expect(times).to.deep.equal([arrivedMs / 1000])
    }
  })

  it('is refused if its time comes from an unset or absurd clock, or could lie in either of two hours', () => {
    const selection = { timeField: 't', zone: new Zone('Europe/Berlin'), arrivedMs: Date.UTC(2026, 9, 25, 12) }
    const times = ['1970-01-01T00:00:03', 3, 946_684_805, '2021-01-01 00:00', '2036-02-07T06:28:16Z', 2 ** 32 - 1, 1e99]
    for (const t of [...times, '2026-02-30T12:00:00Z', '2026-10-25T02:30:00']) {
      const { values, problems } = parsePayload(JSON.stringify({ t, value: 1 }), selection)
      expect([values, problems.length], String(t)).to.deep.equal([[], 1])
    }
  })

  it('may carry local times if a zone is given', () => {
    const timeOf = (t, zone) =>
      parsePayload(JSON.stringify({ t, value: 1 }), { timeField: 't', zone: new Zone(zone) }).times[0]
    expect(timeOf('2027-01-15T09:00:00', 'Europe/Berlin')).to.equal(1_800_000_000)
    expect(timeOf('2027-07-15 09:00', 'Europe/Berlin')).to.equal(Date.UTC(2027, 6, 15, 7) / 1000)
    expect(timeOf('2027-01-15T02:30:00', '-05:30')).to.equal(1_800_000_000)
    expect(timeOf('2027-01-15T08:00:00Z', 'Asia/Tokyo')).to.equal(1_800_000_000)
    expect(() => new Zone('Berlin')).to.throw('no time zone')
  })

  it('says what is wrong with it', () => {
    const problem = (text, selection = {}) => parsePayload(text, selection).problems[0]
    expect(problem('21,5')).to.equal('"21,5" is not a number')
    expect(problem('{"value":[1,2]}', { level: true })).to.contain('--field value.0')
    expect(problem('[1,2]')).to.contain('--rate')
    expect(problem('{"value":1,"t":"2027-01-15 09:00"}', { timeField: 't' })).to.contain('with a zone')
  })
})

describe('the settings of a signal', () => {
  it('take credentials and wildcards from the address of the broker', () => {
    const broker = { url: 'mqtts://host:1', topic: 'a/+/#', username: 'me', password: 'p/w' }
    expect(brokerOf('mqtts://me:p%2Fw@host:1/a/+/#')).to.deep.equal(broker)
  })

  it('are refused if they cannot work', () => {
    for (const [settings, message] of [
      [{ level: true }, 'exactly one input'],
      [{ push: true }, 'a rhythm or a level'],
      [{ push: true, level: true, name: 'ls' }, 'subcommand'],
      [{ push: true, rhythmHz: 50, rateHz: 100 }, 'cannot show a rhythm'],
      [{ push: true, rhythmHz: 0.1, slotS: 2 }, 'at least one cycle'],
      [{ serial: '/dev/ttyUSB0', level: true, times: 'count' }, 'need a rate'],
      [{ mqtt: 'mqtt://host', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://me:12/secret@host/a', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://me:p@ss/word@host/a', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://me:#secret@host/a', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://host/a#', level: true }, 'topic'],
    ])
      expect(() => checkSettings({ name: 'x', ...settings })).to.throw(message)
  })
})
