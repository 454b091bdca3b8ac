import { randomUUID } from 'node:crypto'
import { expect } from 'chai'
import { ReadingWriter } from '../../../../node/sensing/signals/keep.ts'
import { Learned } from '../../../../node/sensing/signals/learned.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'
import { receive } from '../../../../node/sensing/signals/inputs/payload.ts'
import { parseLines } from '../../../../node/sensing/signals/inputs/selection.ts'
import { isSeriesKey, tagsOf } from '../../../../protocols/readings/series.ts'
import { inFull } from '../../../helpers/in-full.ts'

const NOW_S = 1.8e9

function seriesSignal(given: object = {}, init: object = {}) {
  const settings = { name: 'home', series: true, level: true, keepS: 60, ...given }
  const meshTime = { now: () => 1000 * NOW_S, boundMs: () => 0, fromHost: (ms) => ms }
  const signal = new NamedSignal(settings, { meshTime, now: () => 0, onSlot() {}, ...init })
  const kept: string[] = []
  const recorder = {
    admit: (series) => (series.includes('extra') ? 'there are too many series' : undefined),
    add: (timeUs, value, isUntimed, series) =>
      kept.push(`${series} ${value}${isUntimed ? '' : ` ${timeUs / 1e6 - NOW_S}`}`),
  }
  if (settings.keepS !== undefined) signal.readingWriter = new ReadingWriter(recorder, settings)
  return { signal, kept }
}

describe('the input of a signal with many series', () => {
  it('keeps each numeric field of each line apart, and a refused field costs only itself', () => {
    const { signal, kept } = seriesSignal({ push: true })
    const text = `m,room=a c=1,note="x",rh=nan,extra=1,on=t ${NOW_S - 5}\njunk\nm,field=b c=2\nm c=3 5`
    const parsed = parseLines(text, { admit: signal.readingWriter.admit }, 's')
    signal.take(parsed)
    expect(kept).to.deep.equal([
      'field=c,measurement=m,room=a 1 -5',
      'field=on,measurement=m,room=a 1 -5',
      'field=c,measurement=m,tag_field=b 2',
    ])
    expect(parsed.bad).to.equal(4)
  })

  it('keeps each number of each topic apart', () => {
    const { signal, kept } = seriesSignal()
    receive(signal, '{"note":"plug","a":{"c":1,"rh":nan},"w":[2,null],"on":"OFF","a.c":9,"extra":1}', undefined, 'x')
    for (const message of ['21.5', 'Online', '[D][sensor]: 3', '21,5', '{"a":', `[${Array(100).fill(1)}]`])
      receive(signal, message, undefined, 'y')
    expect(kept).to.deep.equal([
      'field=a.c,topic=x 1',
      'field=w.0,topic=x 2',
      'field=on,topic=x 0',
      'field=value,topic=y 21.5',
    ])
    expect(signal.input).to.include({ readings: 4, bad: 6, skipped: 2 })
  })

  it('leaves out the topics, fields and tags of --exclude', () => {
    const exclude = ['topic=cmnd/#', 'topic=+/+/set', 'field=Wifi.*', 'field=*Link*y', 'room=bed']
    const { signal, kept } = seriesSignal({ exclude })
    for (const topic of ['cmnd', 'cmnd/a/b', 'z/a/set', 'z/set'])
      receive(signal, '{"c":1,"Wifi":{"RSSI":nan},"a":{"LinkQuality":2}}', undefined, topic)
    signal.take(
      parseLines('m,room=bed c=1\nm,room=bedside c=2,Wifi.a=nan', { exclude, admit: signal.readingWriter.admit }, 's'),
    )
    expect([kept, signal.input.bad]).to.deep.equal([
      ['field=c,topic=z/set 1', 'field=c,measurement=m,room=bedside 2'],
      0,
    ])
  })

  it('fits the labels of Docker containers into names that stay apart', () => {
    const labels = Array.from({ length: 20 }, (_, k) => `org.opencontainers.image.k${k}=${'v'.repeat(1 + 4 * k)}`)
    const lines = ['a', 'b'].map(
      (digit) =>
        `docker_container_cpu,com.docker.compose.config-hash=${digit.repeat(64)},com.docker.compose.service=reverse-proxy,${labels},` +
        'container_image=nginx,container_name=web-1,container_status=running,cpu=cpu-total,host=pi usage_percent=1.5,throttling_throttled_periods=0i',
    )
    const { series } = parseLines(lines.join('\n'), { admit: () => undefined }, 's')
    expect(new Set(series.filter(isSeriesKey)).size).to.equal(4)
    for (const name of series)
      expect(Object.fromEntries(tagsOf(name))).to.include({
        container_name: 'web-1',
        cpu: 'cpu-total',
        'com.docker.compose.service': 'reverse-proxy',
      })
  })

  it('takes the time from its field, and refuses a message without a believable one', () => {
    const { signal, kept } = seriesSignal({ timeField: 't' })
    receive(
      signal,
      JSON.stringify([{ t: NOW_S - 2, c: 1 }, { t: NOW_S - 1, c: 2 }, { t: 3, c: 3 }, { c: 4 }]),
      undefined,
      'x',
    )
    expect([kept, signal.input.bad]).to.deep.equal([['field=c,topic=x 1 -2', 'field=c,topic=x 2 -1'], 2])
  })
})

describe('devices that share a topic', () => {
  const keptOf = (messages: object[], given = {}, init = {}) => {
    const { signal, kept } = seriesSignal(given, init)
    for (const message of messages) receive(signal, JSON.stringify(message), undefined, 'x')
    return { kept: kept.map((text) => text.replace(/,topic=x|^undefined /, '')), input: signal.input }
  }
  const rtl433 = [7, 9, 7].map((id) => ({ model: 'Nexus', id, c: 10 * id }))
  const counted = [1, 2].map((id) => ({ id, value: id }))

  it('are kept apart by the ids in their messages', () => {
    for (const [message, series] of [
      [rtl433[0], 'field=c,id=7,model=Nexus 70'],
      [{ idx: 5, name: 'Hall', svalue1: '21.5' }, 'field=svalue1,idx=5,name=Hall 21.5'],
      [{ name: 'cpu', tags: { core: '0' }, fields: { idle: 3 } }, 'core=0,field=fields.idle,name=cpu 3'],
      [{ deviceInfo: { devEui: 'ab' }, object: { c: 3 } }, 'devEui=ab,field=object.c 3'],
      [{ id: 'a', data: { id: 'b', c: 3 } }, 'field=data.c,id=a,tag_id=b 3'],
      [[{ sensor: 2, c: 3 }], 'field=c,sensor=2 3'],
      [
        { ZbReceived: { plug: { Device: '0x4A21', Power: 1, Endpoint: 2 } } },
        'Device=0x4A21,Endpoint=2,field=ZbReceived.plug.Power 1',
      ],
      [{ model: 'Proove', id: 5, state: 'OFF', unit: 2, group: 0 }, 'field=state,group=0,id=5,model=Proove,unit=2 0'],
      [{ model: 'IDM', ERTSerialNumber: 11, c: 3 }, 'ERTSerialNumber=11,field=c,model=IDM 3'],
      [{ serial: '20240117', c: 3 }, 'field=c,serial=20240117 3'],
      [{ meter_index: 4711 }, 'field=meter_index 4711'],
      [{ sensor: 512 }, 'field=sensor 512'],
      [{ room: 21 }, 'field=room 21'],
    ])
      expect(keptOf([message]).kept).to.deep.equal([series])
    expect(keptOf([{ at: { bus: 4 }, c: 3 }], { idFields: ['at.bus'] }).kept).to.deep.equal(['at.bus=4,field=c 3'])
  })

  it('are refused by a signal that reads one of them, which --tag chooses', () => {
    const { kept, input } = keptOf(rtl433, { series: false, field: 'c' })
    expect([kept, input.reads, input.bad]).to.deep.equal([['70', '70'], 'x id=7,model=Nexus', 1])
    expect(input.problem).to.match(/"id=9,model=Nexus" is refused.*--tag/)
    expect(
      keptOf([rtl433.map((one) => ({ ...one, t: NOW_S }))], { series: false, field: 'c', timeField: 't' }).kept,
    ).to.have.length(2)
    expect(keptOf(rtl433, { series: false, field: 'c', tag: { id: '9' } }).kept).to.deep.equal(['90'])
    expect(keptOf(rtl433, { series: false, field: 'c', tag: { id: '8' } }).input.problem).to.contain('--tag id=8')
  })

  it('are not mixed by a signal that 0.6.0 has bound to their device', () => {
    const learned = new Learned({ source: { series: 'x', device: 'Device=a' } })
    const messages = [1, 2, 1].map((Endpoint) => ({ Device: 'a', Endpoint, value: Endpoint }))
    const { kept, input } = keptOf(messages, { series: false }, { learned })
    expect([kept, input.reads, input.bad]).to.deep.equal([['1', '1'], 'x Device=a Endpoint=1', 1])
  })

  it('are not seen in a field that counts the messages by its name', () => {
    const messages = [1, 2, 3].map((k) => ({ msg_serial: k, value: 1 }))
    expect(keptOf(messages, { series: false }).kept).to.have.length(3)
  })

  it('are not merged if a field that may be a channel changes', () => {
    const channels = [1, 2, 1].map((phase) => ({ phase, value: phase }))
    const { kept, input } = keptOf(channels, { series: false })
    expect([kept, input.bad]).to.deep.equal([['1', '1'], 1])
    expect(input.problem).to.match(/"2" instead of "1" in the field "phase".*--id-fields auto/)
    const nested = channels.map((ac) => ({ ac }))
    expect(keptOf(nested, { series: false, field: 'ac.value' }).kept).to.deep.equal(['1', '1'])
    expect(keptOf(channels, { series: false, idFields: ['auto'] }).kept).to.have.length(3)
    expect(keptOf(channels, { series: false, tag: { phase: '2' } }).kept).to.deep.equal(['2'])
    const switched = ['ON', 'OFF'].map((relay) => ({ relay, value: 1 }))
    expect(keptOf(switched, { series: false }).kept).to.have.length(2)
  })

  it('get series of their own if a field that may be a channel changes, also after a restart', () => {
    const learned = new Learned()
    const watts = (messages: object[], given = {}) =>
      keptOf(messages, given, { learned }).kept.filter((one) => one.includes('field=w'))
    const channels = (...numbers: number[]) => numbers.map((ch) => ({ ch, w: ch }))
    expect(watts(channels(1, 2, 1))).to.deep.equal(['field=w 1', 'ch=2,field=w 2', 'field=w 1'])
    expect(watts(channels(2, 1))).to.deep.equal(['ch=2,field=w 2', 'field=w 1'])
    expect(watts(channels(2), { idFields: ['auto'] })).to.deep.equal(['field=w 2'])
    const readings = ['ON', 'OFF'].map((relay, at) => ({ relay, index: 1000 + at, w: 5 }))
    expect(watts(readings)).to.deep.equal(['field=w 5', 'field=w 5'])
  })

  it('stay apart if their channels have higher numbers', () => {
    const seriesOf = (field: string, numbers: number[]) =>
      keptOf(
        numbers.map((one) => ({ [field]: one, w: 5 })),
        {},
        { learned: new Learned() },
      ).kept.filter((one) => one.includes('field=w'))
    for (const [field, ...numbers] of [
      ['ch', 12, 13],
      ['ch', 101, 102],
      ['outlet', 12, 13],
      ['probe', 21, 22],
    ])
      expect(seriesOf(field, numbers)).to.have.members([
        'field=w 5',
        `${[`${field}=${numbers[1]}`, 'field=w'].sort()} 5`,
      ])
    expect(seriesOf('phase', [12, 13])).to.deep.equal(['field=w 5', 'field=w 5'])
  })

  it('raise a question if a field of series may be a channel or a reading', () => {
    for (const ch of [0, 'A']) expect(keptOf([{ ch, value: 1 }]).input.problem).to.contain('"ch"')
    const messages = [{ id: 'a', ac: { phase: 2, w: 5 } }]
    expect(keptOf(messages).input.problem).to.match(/"ac.phase".*--id-fields auto,/)
    expect(keptOf(messages, { idFields: ['auto'] }).input.problem).to.equal(null)
    for (const field of ['phase', 'ac.phase'])
      expect(keptOf(messages, { idFields: ['auto', field] }).kept).to.deep.equal(['field=ac.w,id=a,phase=2 5'])
  })

  it('are never taken for numbered messages, however many there are', () => {
    const taken = (key: string, ids: unknown[], init = {}) =>
      keptOf(
        ids.map((id, value) => ({ [key]: id, value })),
        { series: false },
        init,
      ).kept.join()
    const many = Array.from({ length: 300 }, (_, at) => at % 256)
    for (const key of ['id', 'serialNo']) expect(taken(key, many)).to.equal('0,256')
    expect(taken('id', [randomUUID(), randomUUID()])).to.equal('0')
    const learned = new Learned({ source: { series: 'x', device: 'id=7', idNumbers: 'messages' } })
    expect(taken('id', [1, 2], { learned })).to.equal('0,1')
  })

  it('are not confused with numbered messages, in an old signal or with --id-fields none', () => {
    expect(keptOf(counted, { series: false, idFields: [] }).kept).to.deep.equal(['1', '2'])
    expect(keptOf(counted, { series: false }, { isOld: true }).kept).to.deep.equal(['1', '2'])
    expect(keptOf(rtl433, { series: false, field: 'c' }, { isOld: true }).kept).to.deep.equal(['70', '70'])
  })
})

describe('the texts in a field', () => {
  function send(field: string, texts: string, { isBare = false, series = true, learned = new Learned() } = {}) {
    const { signal, kept } = seriesSignal({ series, ...(!series && !isBare && { field }) }, { learned })
    for (const text of texts.split(' '))
      receive(signal, isBare ? text : JSON.stringify({ [field]: text }), undefined, isBare ? `x/${field}` : 'x')
    return [kept.map((one) => one.split(' ')[1]).join(' '), signal.input.bad]
  }

  for (const [field, texts, values, refused] of [
    ['POWER', 'OFF TOGGLE unavailable OFF ON', '0 0 1', 0],
    ['away_mode', 'OFF ON', '0 1', 0],
    ['state', 'off on jammed off', '0 1 0', 1],
    ['system_mode', 'off heat off', '', 2],
    ['state', 'heat off', '', 1],
    ['state', 'off heat off', '0', 2],
    ['leak', 'booting OFF ready OFF', '0 0', 1],
    ['hvac_state', 'off', '', 1],
    ['thermostat', 'off', '', 1],
    ['thermostat/hall/state', 'off heat', '', 1],
    ['thermostat/relay/state', 'off', '0', 0],
    ['thermostat/frost_protection', 'OFF', '0', 0],
    ['color', '2700', '2700', 0],
    ['total', '100001 100002 100003 FFFFFF 100004', '100001 100002 100003 100004', 1],
    ['total', 'FFFFFF 100001 100002 100003', '100003', 2],
    ['Color', '996245 10E050 000000 FF0000', '', 0],
    ['data', '10E050 123456', '', 1],
    ['energy', '123456 1e3 1.5E+03 0021', '123456 1000 1500 21', 0],
  ])
    it(`give [${values}] for ${field}: ${texts}`, () => {
      for (const isBare of [false, true]) expect(send(field, texts, { isBare })).to.deep.equal([values, refused])
      expect(send(field, texts, { series: false })[0]).to.equal(values)
    })

  inFull.it('are known as modes after a restart, and what is stored of them is limited', () => {
    const learned = new Learned()
    for (let k = 0; k < 520; k++) send(`state${k}`, 'heat', { learned })
    expect(Object.keys(learned.facts.textKinds)).to.have.length(512)
    expect(send('state0', 'off', { learned })).to.deep.equal(['', 1])
  })
})

describe('a signal whose sensor is replaced', () => {
  /** Sends a reading on each topic, ten seconds apart, and returns how many were taken. */
  function takenOf(topics: string, given: object, isOld = false): number {
    let ms = 0
    const { signal } = seriesSignal({ series: false, ...given }, { now: () => ms, isOld })
    for (const topic of topics) {
      receive(signal, '1', undefined, topic)
      ms += 10_000
    }
    return signal.input.readings
  }

  it('stalls, and never takes the new one', () => {
    const topics = 'aabbbbbbbbbb'
    expect([takenOf(topics, { keepS: undefined }), takenOf(topics, {}, true), takenOf(topics, {})]).to.deep.equal([
      2, 2, 2,
    ])
  })
})

describe('a reading with an old time', () => {
  it('gets its time of arrival in a signal that only measures', () => {
    const { signal } = seriesSignal({ series: false, keepS: undefined, timeField: 't' })
    receive(signal, '{"t":"1970-01-01T00:00:03Z","value":1}', undefined, 'x')
    expect([signal.input.readings, signal.input.problem.includes('time of arrival')]).to.deep.equal([1, true])
  })

  it('may be pushed as a part of a history that passes through 2000', () => {
    const badOf = (...dates: string[]) =>
      parseLines(dates.map((date) => `m v=1 ${Date.parse(date)}`).join('\n'), {}, 'ms').bad
    expect([badOf('1999-12-01', '2000-01-01'), badOf('2000-06-01'), badOf('2026-01-01', '2000-01-01')]).to.deep.equal([
      0, 0, 1,
    ])
  })
})
