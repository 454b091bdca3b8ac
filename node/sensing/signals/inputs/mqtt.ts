import { hash } from 'node:crypto'
import type { IClientOptions, MqttClient } from 'mqtt'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { Zone } from '../../../base/host/time-zone.ts'
import { quoted } from './line-protocol.ts'
import { GapFinder } from './mqtt-gaps.ts'
import { brokerStream, type Message, type Receiver } from './mqtt-stream.ts'
import type { NamedSignal } from '../own-signal.ts'
import { EXCLUDED, MAX_MESSAGE_BYTES, receive } from './payload.ts'
import { isExcluded } from './series-names.ts'
import { brokerOf } from '../settings.ts'

const RETRY_MS = 1000
/** While bytes arrive, the broker is pinged this often and its answers may wait behind them. */
const PING_MS = 5000
/** A refused topic is tried again after this time, because the broker's rules may change. */
const REFUSED_MS = 30_000
/** Removing a signal waits this long for the broker. */
const END_SESSION_MS = 2500
/** The broker holds the messages of a kept signal for this long while the node is away. */
const SESSION_S = 604_800
/** A burst then waits in the connection, and not in the broker's short queue. */
const MAX_IN_FLIGHT = 65_535
/** The codes with which brokers of versions 3.1.1 and 5 refuse a version of the protocol. */
const WRONG_VERSION: readonly unknown[] = [1, 132]
/** Home Assistant, Tasmota and Zigbee2MQTT describe devices on these topics, with numbers that would use up the series. */
const DESCRIPTIONS =
  /^homeassistant\/.+\/config$|^tasmota\/discovery\/|^zigbee2mqtt\/bridge\/(?:info|devices|groups|definitions|event|request|response)/

interface Connection extends Partial<Receiver> {
  options: IClientOptions
  /** Is called for each attempt, which has a client of its own. */
  onClient(client: MqttClient): void
  onProblem(problem: string): void
}

/** Connects to a broker, and reconnects for as long as that is away. @returns a function that disconnects */
export async function keepConnected(address: string, connection: Connection): Promise<() => void> {
  const { MqttClient } = (await import('mqtt')).default
  const { url, topic: _, ...credentials } = brokerOf(address)
  let client: MqttClient
  let timer: NodeJS.Timeout | undefined
  let protocolVersion: 4 | 5 = 5
  let isStopped = false
  let pingedAt = 0
  /** The version is only tried, because the broker has closed the connection without an answer. */
  let isGuessed = false
  connection.onProblem(`not yet connected to ${url}`)

  function onBytes(): void {
    connection.onBytes?.()
    if (!client.connected || performance.now() - pingedAt < PING_MS) return
    pingedAt = performance.now()
    client.sendPing()
    client.reschedulePing(true)
  }

  function open(): void {
    // Each attempt has a new client, which leaves nothing of a half-read packet or of the other version behind.
    const options: IClientOptions = { ...credentials, protocolVersion, reconnectPeriod: 0, connectTimeout: 10_000 }
    if (protocolVersion === 5 && connection.options.clean === false)
      options.properties = { sessionExpiryInterval: SESSION_S, receiveMaximum: MAX_IN_FLIGHT }
    const stream = brokerStream(url, protocolVersion, {
      onMessages: connection.onMessages ?? (async () => {}),
      onBytes,
    })
    const current = (client = new MqttClient(() => stream, { keepalive: 10, ...options, ...connection.options }))
    let reason: string | undefined
    let isAnswered = false
    current.once('packetreceive', () => (isAnswered = true))
    pingedAt = performance.now()
    const onError = (error: Error): void => {
      const code: unknown = Reflect.get(error, 'code')
      if (reason === undefined && WRONG_VERSION.includes(code)) protocolVersion = protocolVersion === 5 ? 4 : 5
      reason ??= messageOf(error) || String(code)
      stream.destroy()
    }
    stream.on('error', onError)
    current.on('error', onError).once('close', () => {
      if (isStopped) return
      // Some old brokers cannot parse the greeting of version 5, and just hang up.
      const isUnanswered = !isAnswered && (reason === undefined || reason.includes('ECONNRESET'))
      if (isGuessed) [protocolVersion, isGuessed] = [5, false]
      else if (isUnanswered && protocolVersion === 5) [protocolVersion, isGuessed] = [4, true]
      connection.onProblem(`cannot reach the broker ${url}: ${reason ?? 'the connection was closed'}`)
      current.end(true)
      timer = setTimeout(open, RETRY_MS)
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

/**
 * Feeds a signal from its broker.
 *
 * @param owner - what tells this node's session from those of others
 * @returns a function that disconnects
 */
export async function subscribe(signal: NamedSignal, owner: string): Promise<() => void> {
  const { url, topic } = brokerOf(signal.settings.mqtt!)
  const zone = signal.settings.zone === undefined ? undefined : new Zone(signal.settings.zone)
  const clientId = sessionOf(signal, owner)
  const gaps = signal.readingWriter && new GapFinder(signal.learned, () => signal.meshTimeMs)
  let isStopped = false

  function askForTopic(client: MqttClient, isResumed: boolean): void {
    client.subscribe(topic, { qos: clientId === undefined ? 0 : 1 }, (error, _, answer) => {
      if (!client.connected || isStopped) return
      signal.connectionProblem = error ? `${url} refuses the topic: ${error.message}` : undefined
      if (error) setTimeout(() => client.connected && askForTopic(client, isResumed), REFUSED_MS).unref()
      else gaps?.subscribed(isResumed, clientId !== undefined && answer?.granted[0] !== 0)
    })
  }

  const disconnect = await keepConnected(signal.settings.mqtt!, {
    options: { keepalive: 30, ...(clientId !== undefined && { clientId, clean: false }) },
    onProblem(problem) {
      signal.connectionProblem = problem
      gaps?.closed()
    },
    onClient: (client) => void client.on('connect', ({ sessionPresent }) => askForTopic(client, sessionPresent)),
    onBytes: () => gaps?.heard(),
    // If the readings cannot be written, the connection ends, and the broker sends the messages again.
    async onMessages(messages) {
      if (isStopped) throw new Error('the signal was removed')
      for (const message of messages) {
        const time = receiveMessage(signal, message, zone)
        gaps?.received(message, time)
      }
      if (messages.some(({ qos }) => qos > 0))
        await Promise.all([signal.readingWriter?.recorder.sync(), signal.learned.saved])
    },
  })
  return () => {
    isStopped = true
    gaps?.closed()
    disconnect()
  }
}

/** Has the broker discard the session of a signal that was removed. A broker that is away holds it until it expires. */
export async function endSession(signal: NamedSignal, owner: string): Promise<void> {
  const clientId = sessionOf(signal, owner)
  if (clientId === undefined) return
  const { promise, resolve } = Promise.withResolvers<unknown>()
  const timer = setTimeout(resolve, END_SESSION_MS)
  const disconnect = await keepConnected(signal.settings.mqtt!, {
    options: { clientId, clean: true },
    onClient: (client) => void client.on('connect', resolve),
    onProblem: () => undefined,
  })
  await promise
  clearTimeout(timer)
  disconnect()
}

/**
 * Only messages with times of their own can be delivered late or twice without harm, so only such a kept signal has a
 * session at the broker.
 *
 * @returns the id of the client
 */
function sessionOf({ readingWriter, settings }: NamedSignal, owner: string): string | undefined {
  const { mqtt, name, timeField, times } = settings
  if (mqtt === undefined || readingWriter === undefined || timeField === undefined || times === 'count')
    return undefined
  // Every broker must accept an id of 23 letters and digits.
  return `kairos${hash('sha256', `${owner} ${name} ${brokerOf(mqtt).topic}`).slice(0, 17)}`
}

/** @returns the Unix time in seconds of the message's last reading, if it has one */
function receiveMessage(signal: NamedSignal, message: Message, zone: Zone | undefined): number | undefined {
  const { topic, payload, isRetained } = message
  // A retained message is old, although it arrives as if it were new.
  if (isRetained) return void (signal.retained += 1)
  if (isExcluded([['topic', topic]], signal.settings.exclude)) return void signal.noteSkipped(EXCLUDED)
  if (
    signal.settings.series === true &&
    DESCRIPTIONS.test(topic) &&
    !DESCRIPTIONS.test(brokerOf(signal.settings.mqtt!).topic)
  )
    return void signal.noteSkipped('messages arrive, but only describe devices')
  if (payload === undefined || payload.length > MAX_MESSAGE_BYTES)
    return void signal.noteBad(`a message is larger than ${MAX_MESSAGE_BYTES} bytes, on ${quoted(topic, 200)}`)
  try {
    // An empty message only deletes a retained one.
    return payload.length === 0 ? undefined : receive(signal, payload.toString(), zone, topic)
  } catch (error) {
    // The broker would send this message again and again, and none that follows it.
    return void signal.noteBad(`a message cannot be read: ${messageOf(error)}`)
  }
}
