import { hash } from 'node:crypto'
import type { IClientOptions, MqttClient } from 'mqtt'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { Zone } from '../../base/host/time-zone.ts'
import type { NamedSignal } from './own-signal.ts'
import { MAX_MESSAGE_BYTES, receive } from './payload.ts'
import { brokerOf } from './settings.ts'

/** A packet also holds the topic and properties. */
const MAX_PACKET_BYTES = MAX_MESSAGE_BYTES + 4096
/** MQTT 3.1.1 cannot limit the size of a packet, so the connection is closed when one grows beyond this. */
const MAX_BUFFERED_BYTES = 1_048_576
const RETRY_MS = 1000
/** The broker holds the messages of a kept signal for this long while the node is away. */
const SESSION_S = 604_800
/** The codes with which brokers of versions 3.1.1 and 5 refuse a version of the protocol. */
const WRONG_VERSION: readonly unknown[] = [1, 132]

interface Connection {
  options: IClientOptions
  /** Is called for each attempt, which has a client of its own. */
  onClient(client: MqttClient): void
  onProblem(problem: string): void
  /** The broker has sent more than any valid message. */
  onOverflow?(): void
}

/** Connects to a broker, and reconnects for as long as that is away. @returns a function that disconnects */
export async function keepConnected(address: string, connection: Connection): Promise<() => void> {
  const { connect } = (await import('mqtt')).default
  const { url, topic: _, ...credentials } = brokerOf(address)
  let client: MqttClient
  let timer: NodeJS.Timeout | undefined
  let protocolVersion: 4 | 5 = 5
  let isStopped = false
  connection.onProblem(`not yet connected to ${url}`)

  function open(): void {
    // Each attempt has a new client, which leaves nothing of a half-read packet or of the other version behind.
    const options: IClientOptions = { ...credentials, protocolVersion, reconnectPeriod: 0, connectTimeout: 10_000 }
    const hasSession = connection.options.clean === false
    const properties = { maximumPacketSize: MAX_PACKET_BYTES, ...(hasSession && { sessionExpiryInterval: SESSION_S }) }
    const limits = protocolVersion === 5 ? { properties } : {}
    const current = (client = connect(url, { ...options, ...limits, ...connection.options, keepalive: 10 }))
    let reason = 'the connection was closed'
    let buffered = 0
    current.stream.on('data', (chunk: Uint8Array) => {
      if ((buffered += chunk.length) <= MAX_BUFFERED_BYTES) return
      connection.onOverflow?.()
      current.stream.destroy()
    })
    current.on('packetreceive', () => (buffered = 0))
    current.on('error', (error) => {
      const code: unknown = Reflect.get(error, 'code')
      reason = messageOf(error) || String(code)
      if (WRONG_VERSION.includes(code)) protocolVersion = protocolVersion === 5 ? 4 : 5
      current.stream.destroy()
    })
    current.once('close', () => {
      connection.onProblem(`cannot reach the broker ${url}: ${reason}`)
      current.end(true)
      if (!isStopped) timer = setTimeout(open, RETRY_MS)
    })
    connection.onClient(current)
  }

  open()
  return () => {
    isStopped = true
    clearTimeout(timer)
    client.end(true)
  }
}

/** Feeds a signal from its broker. @returns a function that disconnects */
export async function subscribe(signal: NamedSignal, peerId: string): Promise<() => void> {
  const { url, topic } = brokerOf(signal.settings.mqtt!)
  const zone = signal.settings.zone === undefined ? undefined : new Zone(signal.settings.zone)
  const session = sessionOf(signal, peerId)
  let isStopped = false
  const disconnect = await keepConnected(signal.settings.mqtt!, {
    options: session ?? {},
    onProblem: (problem) => void (signal.connectionProblem = problem),
    onOverflow: () => signal.noteBad(`a message is larger than ${MAX_MESSAGE_BYTES} bytes`),
    onClient(client) {
      if (session !== undefined) acknowledgeWhenDurable(client, signal)
      client.on('connect', () =>
        client.subscribe(topic, { qos: session === undefined ? 0 : 1 }, (error) => {
          if (client.connected)
            signal.connectionProblem = error ? `${url} refuses the topic: ${error.message}` : undefined
        }),
      )
      // A retained message is old, although it arrives as if it were new.
      client.on('message', (_topic, payload, { retain }) => retain || isStopped || receivePacket(signal, payload, zone))
    },
  })
  return () => {
    isStopped = true
    disconnect()
  }
}

/**
 * Only messages with times of their own can be delivered late or twice without harm, so only such a kept signal has a
 * session at the broker.
 */
function sessionOf({ readingWriter, settings }: NamedSignal, peerId: string): IClientOptions | undefined {
  if (readingWriter === undefined || settings.timeField === undefined || settings.times === 'count') return undefined
  const id = hash('sha256', `${peerId} ${settings.name} ${brokerOf(settings.mqtt!).topic}`)
  // Every broker must accept an id of 23 letters and digits.
  return { clientId: `kairos${id.slice(0, 17)}`, clean: false }
}

/** A message that cannot be kept ends the connection, and the broker sends it again. */
function acknowledgeWhenDurable(client: MqttClient, { readingWriter }: NamedSignal): void {
  client.handleMessage = ({ qos }, done) => {
    if (qos === 0) return done()
    if (client.disconnecting) return
    readingWriter!.recorder.sync().then(
      () => done(),
      (error: Error) => void client.emit('error', error),
    )
  }
}

function receivePacket(signal: NamedSignal, payload: Buffer, zone: Zone | undefined): void {
  if (payload.length > MAX_MESSAGE_BYTES) return signal.noteBad(`a message is larger than ${MAX_MESSAGE_BYTES} bytes`)
  // An empty message only deletes a retained one.
  if (payload.length > 0) receive(signal, payload.toString(), zone)
}
