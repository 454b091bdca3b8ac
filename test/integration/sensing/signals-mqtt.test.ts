import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { expect } from 'chai'
import mqtt from 'mqtt'
import { ReadingWriter } from '../../../node/sensing/signals/keep.ts'
import { Learned } from '../../../node/sensing/signals/learned.ts'
import { endSession, subscribe } from '../../../node/sensing/signals/inputs/mqtt.ts'
import { NamedSignal } from '../../../node/sensing/signals/own-signal.ts'
import { Registry } from '../../../node/sensing/signals/registry.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { MOSQUITTO, startMosquitto } from '../../helpers/servers/mosquitto.ts'

/** Stands before a broker, and refuses version 5 as old brokers do: by turns with a code, and by hanging up. */
function oldFront(port: number) {
  let refusals = 0
  return createServer((socket) => {
    socket.on('error', () => undefined)
    socket.once('data', (packet) => {
      if (packet[8] !== 4) return void socket.end(refusals++ % 2 === 0 ? '' : Buffer.of(0x20, 2, 0, 1))
      const broker = connect(port, '127.0.0.1').on('error', () => socket.destroy())
      broker.write(packet)
      socket
        .on('close', () => broker.destroy())
        .pipe(broker)
        .pipe(socket)
    })
  }).listen(0, '127.0.0.1')
}

for (const version of ['5', '3.1.1'])
  describe(`a kept signal and Mosquitto, under MQTT ${version}`, function () {
    this.timeout(10 * LONGEST_START_MS)
    const kept = new Set<number>()
    const learned = new Learned()
    let [folder, port, front, stopBroker, sensor, signal, disconnect] = []
    let sent = 0

    async function startBroker(): Promise<void> {
      stopBroker = await startMosquitto(join(folder, 'mosquitto.conf'), port, 1000)
      sensor = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, { reconnectPeriod: 0, protocolVersion: 5 })
    }
    async function startSignal(): Promise<void> {
      const address = `mqtt://127.0.0.1:${front?.address().port ?? port}/shed/#`
      const settings = { name: 'heat', mqtt: address, level: true, keepS: 60, timeField: 't' }
      const meshTime = { now: Date.now, boundMs: () => 0, fromHost: (ms) => ms }
      signal = new NamedSignal(settings, { meshTime, now: () => performance.now(), onSlot() {}, learned })
      signal.readingWriter = new ReadingWriter({ add: (_, value) => kept.add(value), async sync() {} }, settings)
      disconnect = await subscribe(signal, 'site')
      await eventually('it has subscribed', () => signal.connectionProblem === undefined)
    }
    const publish = (payload, topic = 'shed/heat', properties = {}) =>
      sensor.publishAsync(topic, payload, { qos: 1, properties })
    const reading = () => JSON.stringify({ t: Date.now(), value: ++sent })
    const send = (length: number) => Promise.all(Array.from({ length }, () => publish(reading())))
    const allArrive = () => eventually('the last reading arrives', () => kept.has(sent))
    const causes = () => (signal.input.gaps ?? []).map(({ cause }) => cause)

    before(async function () {
      if (MOSQUITTO === undefined) this.skip()
      ;[folder, port] = [await mkdtemp(join(tmpdir(), 'kairos-mqtt-')), await freePort()]
      if (version !== '5') await once((front = oldFront(port)), 'listening')
      await startBroker()
      await startSignal()
    })
    after(async () => {
      disconnect?.()
      front?.close()
      await sensor?.endAsync(true)
      await stopBroker?.()
      if (folder !== undefined) await rm(folder, { recursive: true })
    })

    it('counts large messages and other topics, and keeps every reading between them', async () => {
      for (let k = 0; k < 25; k++) {
        await publish(reading(), 'shed/heat', { userProperties: { ['__proto__']: 'a', constructor: 'b' } })
        await publish(Buffer.alloc(k === 0 ? 3e6 : 70_000), 'shed/picture')
      }
      await publish(JSON.stringify({ t: Date.now(), value: -18 }), 'shed/freezer')
      await send(1)
      await allArrive()
      expect(signal.input).to.include({ readings: 26, bad: 26, reads: 'shed/heat' })
      expect(signal.input.problem).to.contain('"shed/freezer" is refused')
    })

    it('reports no gap if the broker has held everything', async () => {
      disconnect()
      await send(50)
      await startSignal()
      await allArrive()
      expect([kept.size, causes()]).to.deep.equal([sent, []])
    })

    it('reports a full queue, and with the next message how many were dropped', async () => {
      disconnect()
      await send(1300)
      await startSignal()
      await eventually('it suspects a loss', () => causes().includes('queue'))
      await send(1)
      await allArrive()
      expect(signal.input.gaps).to.have.length(1)
      expect(signal.input.gaps[0]).to.include({ cause: 'dropped', messages: sent - kept.size })
    })

    it('reports that a restarted broker has lost the session', async () => {
      await sensor.endAsync(true)
      await stopBroker()
      await startBroker()
      await eventually('it reports the gap', () => causes().includes('session'))
    })

    it('leaves no session behind when it is removed', async () => {
      disconnect()
      await endSession(signal, 'site')
      await send(1)
      await startSignal()
      await send(1)
      await allArrive()
      expect(kept.has(sent - 1)).to.equal(false)
    })

    it('reports no gap for the time before a change of its settings', async () => {
      let nowMs = Date.now()
      const stored = new Map()
      const node = {
        store: () => ({ get: (key) => stored.get(key), put: (key, value) => stored.set(key, value) }),
        load: () => ({ keep: () => ({ add() {}, async sync() {} }) }),
        meshTime: { now: () => nowMs, boundMs: () => 0, fromHost: (ms) => ms },
        membership: { self: { peerId: 'site' } },
        coherence: {},
      }
      const registry = new Registry(node, () => undefined)
      const input = () => registry.own.get('cold').input
      try {
        await registry.add({ name: 'cold', mqtt: `mqtt://127.0.0.1:${port}/cellar`, level: true, keepS: 60 })
        await eventually('it has subscribed', () => input().problem === null)
        nowMs += 200_000
        await publish('4', 'cellar')
        await eventually('the reading arrives', () => input().readings === 1)
        await registry.change({ name: 'cold', delayMs: 5 }, () => undefined)
        await eventually('it has subscribed again', () => input().problem === null)
        expect(input().gaps.map(({ fromMs }) => fromMs)).to.deep.equal([nowMs])
      } finally {
        await registry.stop()
      }
    })
  })
