import { expect } from 'chai'
import { Zone } from '../../../../node/base/host/time-zone.ts'
import { parseLines } from '../../../../node/sensing/signals/line-protocol.ts'
import { parsePayload } from '../../../../node/sensing/signals/payload.ts'
import { brokerOf, checkSettings } from '../../../../node/sensing/signals/settings.ts'

describe('line protocol', () => {
  it('reads escapes, strings, integers, comments and Windows line ends', () => {
    const text = [
      '\uFEFF# a comment',
      'my\\ room,at=a\\,b note="x, y=\\"z\\" 1",value=1.5 1800000000000000000',
      '',
      'm temp=-2i 1800000001000000000',
      'm  value=3e2,other=1',
      'm open=true',
    ].join('\r\n')
    const { values, times, bad } = parseLines(text, {}, 'ns')
    expect([values, bad]).to.deep.equal([[1.5, -2, 300, 1], 0])
    expect(times[1]).to.be.closeTo(1_800_000_001, 1e-6)
  })

  it('names each bad line, and keeps the others', () => {
    const lines = [
      'm v=1',
      'junk',
      'm v=1,5',
      'm v="on"',
      'm v=1 soon',
      'm v=1 1800000000',
      'm a=1,b=2',
      'm v=1e999',
      'm v=2',
    ]
    const { values, problems } = parseLines(lines.join('\n'), {}, 'ns')
    expect(values.filter(Number.isFinite)).to.deep.equal([1, 2])
    expect(problems.map((text) => text.split(':')[0])).to.deep.equal(
      [2, 3, 4, 5, 6, 7, 8].map((line) => `line ${line}`),
    )
    expect(problems[4]).to.contain('precision')
  })

  it('selects one series and one field', () => {
    const selection = { measurement: 'a b', tag: { at: 'x,y' }, field: 'v' }
    const text = 'a\\ b,at=x\\,y u=1,v=2\na\\ b,at=z v=3\nc,at=x\\,y v=4\na\\ b,at=x\\,y u=5'
    expect(parseLines(text, selection, 's')).to.deep.include({ values: [2], bad: 0 })
    expect(parseLines('m u=1', { field: 'v' }, 's').problems).to.deep.equal(['line 1: there is no field "v"'])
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
      [{ push: true, level: true, times: 'count' }, 'need a rate'],
      [{ mqtt: 'mqtt://host', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://me:12/secret@host/a', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://me:p@ss/word@host/a', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://me:#secret@host/a', level: true }, 'address of the broker'],
      [{ mqtt: 'mqtt://host/a#', level: true }, 'topic'],
    ])
      expect(() => checkSettings({ name: 'x', ...settings })).to.throw(message)
  })
})
