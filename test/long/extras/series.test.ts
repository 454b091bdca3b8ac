import { cp, readFile, rename, rm } from 'node:fs/promises'
import { expect } from 'chai'
import mqtt, { type MqttClient } from 'mqtt'
import { RealCell } from '../../helpers/cell/cell.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, type RunningProcess } from '../../helpers/processes.ts'
import { handedIn, pinsOfReadings, pushLines, QUICK_HAND_IN } from '../../helpers/sensing/kept-readings.ts'
import { MOSQUITTO, startMosquitto } from '../../helpers/servers/mosquitto.ts'
import { hasPrometheus, startPrometheus } from '../../helpers/servers/prometheus.ts'

const TOPICS = 100
const FIELDS = ['heat', 'wet', 'volts']
/** The broker's queue holds 10 000 messages, so a fault lasts at most this many rounds. */
const ROUNDS_OF_FAULT = 20
const START_MS = (Math.floor(Date.now() / 86_400_000) - 3) * 86_400_000

describe('300 series from one broker, while their site and its cell are killed', function () {
  this.timeout(1_200_000)
  let cell: RealCell
  let site: RunningProcess
  let sensor: MqttClient
  let stopBroker: () => Promise<unknown>
  let round = 0
  /** The rows that an export must have for each series, as time and value. */
  const sent = new Map<string, [number, number][]>()
  const runSite = async () => (site = await cell.stage.runApart('site', [], { env: QUICK_HAND_IN }))

  before(async function () {
    if (MOSQUITTO === undefined) this.skip()
    cell = await RealCell.of(3, { apart: true })
    const [{ stage }, port] = [cell, await freePort()]
    stopBroker = await startMosquitto(stage.path('mosquitto.conf'), port)
    const ticket = await stage.did('a', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did('site', ['join', ticket.trim(), '--name', 'site', '--profile', 'test'])
    await runSite()
    await stage.did(
      'site',
      `signal add home --mqtt mqtt://127.0.0.1:${port}/# --time-field t --series --keep 365d`.split(' '),
    )
    await eventually('it subscribes', async () => (await stage.json('site', ['signal', 'home'])).input.problem === null)
    sensor = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`)
  })
  afterEach(function () {
    cell?.stage.tested(this.currentTest)
  })
  after(async () => {
    await sensor?.endAsync(true)
    await stopBroker?.()
    await cell?.close()
  })

  /** Each round is a minute of all sensors, with values that need all their bits. */
  async function send(rounds: number): Promise<void> {
    for (const end = round + rounds; round < end; round++) {
      const published = Array.from({ length: TOPICS }, (_, room) => {
        const t = START_MS + 60_000 * round + room
        const values = FIELDS.map((field, k) => [field, 230 * Math.sin(1 + round * 1000 + room * 3 + k)] as const)
        for (const [field, value] of values) {
          const series = `field=${field},topic=rooms/${room}`
          sent.set(series, [...(sent.get(series) ?? []), [t, value]])
        }
        return sensor.publishAsync(`rooms/${room}`, JSON.stringify({ t, ...Object.fromEntries(values) }), { qos: 1 })
      })
      await Promise.all(published)
    }
  }

  /** Waits until the cell holds the last round, so that the next fault meets a site that is handing in. */
  async function arrived(node: string): Promise<void> {
    await eventually(`${node} has round ${round}`, async () => {
      const { stdout } = await cell.stage.kairos(node, ['signal', 'series', 'home', '--json'])
      const { series = [] } = JSON.parse(stdout || '{}')
      return series.length === sent.size && series.every(({ lastMs }) => lastMs >= START_MS + 60_000 * (round - 1))
    })
  }

  async function exported(node: string, ...flags: string[]): Promise<typeof sent> {
    const file = cell.stage.path(`${node}-${flags.length}.ndjson`)
    await cell.stage.did(node, ['signal', 'export', 'home', '-o', file, ...flags])
    const rows = (await readFile(file, 'utf8'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    const groups = Map.groupBy(rows, ({ series }) => series)
    return new Map(
      Array.from(groups, ([series, own]) => [series, own.map(({ time, value }) => [Date.parse(time), value])]),
    )
  }

  it('exports each reading once and bit for bit, from a few segments', async () => {
    await send(5)
    await arrived('a')
    for (const name of cell.names) {
      await Promise.all([send(ROUNDS_OF_FAULT), cell.kill(name)])
      await Promise.all([send(ROUNDS_OF_FAULT), site.stop('SIGKILL')])
      await Promise.all([send(ROUNDS_OF_FAULT), runSite(), cell.run(name)])
      await arrived(name)
    }
    await handedIn(cell.stage, 'site')
    expect(sent.size).to.equal(300)
    expect(await exported('b')).to.deep.equal(sent)
    expect((await pinsOfReadings(cell.stage, 'b', 'home/site.parquet')).length).to.be.at.most(8)
  })

  it('has Prometheus answer a range query from them', async function () {
    if (!hasPrometheus()) this.skip()
    const prometheus = await startPrometheus(cell.stage, 'c')
    const answer = await prometheus.range('home', START_MS / 1000 + 1, round).finally(prometheus.stop)
    const found = answer.map(({ metric: { field, topic }, values }) => [`field=${field},topic=${topic}`, values])
    const expected = Array.from(sent, ([series, rows]) => [series, rows.map(([, value]) => value)])
    expect(new Map(found)).to.deep.equal(new Map(expected))
  })

  it('does not take erased readings back from the backlog of a site that is restored', async () => {
    const { stage } = cell
    await site.stop()
    site = await stage.runApart('site')
    await stage.did('site', 'signal add pushed --push --level --keep 1d'.split(' '))
    const exportedValues = async () => {
      const rows = (await stage.did('a', ['signal', 'export', 'pushed'])).trim().split('\n').slice(1)
      return rows.map((row) => row.split(',').at(-1)).join()
    }
    const push = (...values: number[]) =>
      pushLines(
        stage,
        'site',
        'pushed',
        values.map((value) => [1000 * START_MS + 1e6 * (value % 10), value]),
      )
    await eventually('the cell has a record', async () => (await pinsOfReadings(stage, 'a', 'pushed/')).length > 0)
    await push(1, 2, 3)
    await site.stop()
    await cp(stage.path('site'), stage.path('saved'), { recursive: true })
    site = await stage.runApart('site')
    await handedIn(stage, 'site')
    const [from, to] = [2, 3].map((second) => new Date(START_MS + 1000 * second).toISOString())
    const said = await stage.did('a', ['signal', 'erase', 'pushed', '--from', from, '--to', to, '--yes'])
    expect(said).to.match(/^erased 1 reading of pushed from site\n/)
    await push(12)
    await site.stop('SIGKILL')
    await runSite()
    await handedIn(stage, 'site')
    expect(await exportedValues(), 'a correction survives a restart').to.equal('1,12,3')
    await site.stop()
    await rm(stage.path('site'), { recursive: true })
    await rename(stage.path('saved'), stage.path('site'))
    await runSite()
    await handedIn(stage, 'site')
    expect(await exportedValues()).to.equal('1,12,3')
  })

  it('still has them, and erases a topic, when the site and a full node are gone', async () => {
    await Promise.all([site.stop('SIGKILL'), cell.kill('c')])
    await eventually(
      'the cell has a leader',
      async () => (await cell.stage.kairos('a', ['kv', 'set', 'k', 'v'])).code === 0,
    )
    await cell.stage.did('a', ['signal', 'erase', 'home', '--where', 'topic=rooms/7', '--yes'])
    for (const field of FIELDS) sent.delete(`field=${field},topic=rooms/7`)
    expect(await exported('b', '--partial')).to.deep.equal(sent)
  })

  it('gives them a longer time without the site', async () => {
    await cell.stage.did('a', 'signal set home --keep 730d --site site'.split(' '))
    const segments = await pinsOfReadings(cell.stage, 'a', 'home/site.parquet')
    expect(segments).to.not.have.length(0)
    for (const { expires } of segments) expect(Date.parse(expires)).to.be.above(Date.now() + 729 * 86_400_000)
  })
})
