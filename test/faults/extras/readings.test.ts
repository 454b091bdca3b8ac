import { rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import mqtt from 'mqtt'
import { RealCell } from '../../helpers/cell/cell.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, type RunningProcess } from '../../helpers/processes.ts'
import {
  handedIn,
  pushLines,
  QUICK_HAND_IN,
  someReadings,
  storedReadings,
} from '../../helpers/sensing/kept-readings.ts'
import { MOSQUITTO, startMosquitto } from '../../helpers/servers/mosquitto.ts'

const BATCH = 20

describe('kept readings, while a site and its cell are killed and cut off', function () {
  this.timeout(600_000)
  let cell: RealCell
  let site: RunningProcess
  let [sensor, stopBroker] = []
  const fromMs = Date.now() - 30 * 86_400_000
  const sent = { pushed: [], published: [] }
  const runSite = async () => (site = await cell.stage.runApart('site', [], { env: QUICK_HAND_IN }))

  before(async function () {
    if (MOSQUITTO === undefined) this.skip()
    cell = await RealCell.of(3, { apart: true })
    const [{ stage }, port] = [cell, await freePort()]
    stopBroker = await startMosquitto(stage.path('mosquitto.conf'), port)
    const ticket = await stage.did('a', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did('site', ['join', ticket.trim(), '--name', 'site', '--profile', 'test'])
    await runSite()
    const add = (line) => stage.did('site', ['signal', 'add', ...line.split(' '), '--level', '--keep', '1d'])
    await add('pushed --push')
    await add(`published --mqtt mqtt://127.0.0.1:${port}/t --time-field t`)
    await eventually(
      'it subscribes',
      async () => (await stage.json('site', ['signal', 'published'])).input.problem === null,
    )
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

  /** Sends one more batch to each signal. Like a real client, it repeats a push until that is acknowledged. */
  async function send(): Promise<void> {
    const batch = someReadings(fromMs - 1000 * (sent.pushed.length + BATCH) * 2, BATCH)
    await sensor.publishAsync('t', JSON.stringify(batch.map(([t, value]) => ({ t, value }))), { qos: 1 })
    sent.published.unshift(...batch)
    const isAcknowledged = () =>
      pushLines(cell.stage, 'site', 'pushed', batch).then(
        ({ status }) => status === 204,
        () => false,
      )
    await eventually('the push is acknowledged', isAcknowledged)
    sent.pushed.unshift(...batch)
  }

  async function sendingDuring(fault: () => Promise<unknown>): Promise<void> {
    const state = { isOver: false }
    const sending = (async () => {
      while (!state.isOver) await send().then(() => delay(50))
    })()
    await more(10)
      .then(fault)
      .then(() => more(10))
      .finally(() => (state.isOver = true))
    await sending
  }

  function more(batches: number): Promise<true> {
    const wanted = sent.pushed.length + batches * BATCH
    return eventually('more batches are sent', () => sent.pushed.length >= wanted)
  }

  async function expectAll(node: string): Promise<void> {
    for (const [name, readings] of Object.entries(sent)) {
      const stored = () => storedReadings(cell.stage, node, `${name}/site`).catch(() => [])
      const found = await eventually(`${node} has the readings of ${name}`, async () => {
        const all = await stored()
        return all.length >= readings.length && all
      })
      expect(found).to.deep.equal(readings)
    }
  }

  it('has each acknowledged reading once after kills of the site, of each full node, and a loss of the quorum', async () => {
    const killSite = () => site.stop('SIGKILL').then(runSite)
    await sendingDuring(async () => {
      for (const name of cell.names) {
        await Promise.all([cell.kill(name), name === 'b' && killSite()])
        await more(25)
        await cell.run(name)
      }
      const held = ['a', 'b'].map((name) => cell.pid(name))
      for (const pid of held) process.kill(pid, 'SIGSTOP')
      await more(40)
        .then(killSite)
        .finally(() => held.forEach((pid) => process.kill(pid, 'SIGCONT')))
    })
    await expectAll('c')
  })

  it('still has them when the site and a full node are destroyed just after a hand-in', async () => {
    await send()
    await eventually('the message has arrived', async () => {
      const stored = await storedReadings(cell.stage, 'c', 'published/site')
      return stored.length === sent.published.length
    })
    await handedIn(cell.stage, 'site')
    await Promise.all([site.stop('SIGKILL'), cell.kill('c')])
    for (const name of ['site', 'c']) await rm(cell.stage.path(name), { recursive: true })
    await expectAll('b')
  })
})
