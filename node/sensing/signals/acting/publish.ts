import { hash } from 'node:crypto'
import type { MqttClient } from 'mqtt'
import { keepConnected } from '../inputs/mqtt.ts'
import type { WatchRow } from '../routes.ts'
import { brokerOf } from '../settings.ts'
import type { Listener } from './follower.ts'

/** The reason with which a broker of MQTT 5 refuses a retained will. */
const RETAIN_NOT_SUPPORTED = 0x9a

/** Sends the state, the lag, the beats and the disturbances of one signal to a broker (docs/features/oscillators.md, "MQTT"). */
export class Publisher implements Listener {
  readonly wantsBeats = true
  readonly wantsDisturbances = true
  readonly onlyLocked: boolean
  /** The address without credentials. */
  readonly url: string
  problem: string | undefined
  readonly #address: string
  readonly #topic: string
  readonly #present: () => WatchRow
  /** The retained messages of this connection. */
  readonly #sent = new Map<string, string>()
  #client: MqttClient | undefined
  #canRetain = true

  constructor(address: string, present: () => WatchRow, onlyLocked = false) {
    this.onlyLocked = onlyLocked
    const { url, topic } = brokerOf(address)
    this.url = `${url}/${topic}`
    this.#address = address
    this.#topic = topic
    this.#present = present
  }

  /** @returns a function that disconnects, upon which the broker announces `offline` */
  connect(peerId: string, signal: string): Promise<() => void> {
    const will = { topic: `${this.#topic}/state`, payload: Buffer.from('offline'), qos: 1 as const, retain: true }
    // With a constant id, the broker ends a lost connection, and sends its will, before it accepts the next.
    const clientId = `kairos${hash('sha256', `${peerId} publishes ${signal}`).slice(0, 17)}`
    return keepConnected(this.#address, {
      options: { will, clientId },
      onProblem: (problem) => void (this.problem = problem),
      onClient: (client) => {
        // The next attempt takes the same will.
        client.on(
          'error',
          (error) => void (Reflect.get(error, 'code') === RETAIN_NOT_SUPPORTED && (will.retain = false)),
        )
        client.on('connect', ({ properties }) => {
          this.#canRetain = properties?.retainAvailable !== false
          // A broker that has learned to retain gets a retained will at the next connection.
          will.retain = this.#canRetain
          this.#client = client
          this.problem = undefined
          this.#sent.clear()
          this.refresh()
        })
      },
    })
  }

  /** Sends the state and the lag if they have changed. */
  refresh(): void {
    if (this.#client?.connected === true) this.onRow(this.#present())
  }

  /** Nothing is queued while the broker is away, because a late beat would mislead. */
  onRow(row: WatchRow): void {
    if (this.#client?.connected !== true) return
    if (row.type === 'beat') return void this.#client.publish(`${this.#topic}/beat`, JSON.stringify(row))
    if (row.type === 'disturbance')
      return void this.#client.publish(`${this.#topic}/disturbance`, JSON.stringify(row), { qos: 1 }, () => undefined)
    this.#retain('state', row.locked ? 'locked' : 'unlocked')
    this.#retain('lag', row.lag === null ? 'unknown' : String(Number(row.lag.degrees.toFixed(1))))
  }

  #retain(name: string, text: string): void {
    if (this.#sent.get(name) === text) return
    this.#sent.set(name, text)
    const client = this.#client!
    client.publish(`${this.#topic}/${name}`, text, { qos: 1, retain: this.#canRetain }, (error) => {
      if (!client.connected) return
      this.problem = error ? `${this.url} refuses the messages: ${error.message}` : undefined
      if (error) this.#sent.delete(name)
    })
  }
}
