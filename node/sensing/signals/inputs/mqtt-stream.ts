import { connect as connectTcp, isIP, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'

const [PUBLISH, PUBACK, PUBREC] = [3, 0x40, 0x50]
/** This much of a packet holds the longest topic and the largest message that is read, and properties beside them. */
const MAX_HELD_BYTES = 262_144

export interface Message {
  topic: string
  /** Undefined if the packet was too large to hold. */
  payload: Buffer | undefined
  qos: number
  /** The packet identifier, or 0 under QoS 0. */
  id: number
  isRetained: boolean
}

interface Packet {
  /** The fixed header. */
  head: Buffer
  /** At most the first `MAX_HELD_BYTES` of the rest. */
  body: Buffer
  isCut: boolean
}

export interface Receiver {
  /** Gets the messages that arrived together. They are acknowledged when it resolves, and nothing is read meanwhile. */
  onMessages(messages: Message[]): Promise<void>
  onBytes(): void
}

/**
 * Connects to a broker, and returns the stream for MQTT.js, which gets all packets but the messages. That library holds a
 * packet whole and acknowledges one message at a time, and a message that it cannot read would be sent again for ever.
 * Asking the broker to withhold large messages does not help, because Mosquitto then stops sending any.
 */
export function brokerStream(address: string, version: 4 | 5, receiver: Receiver): Duplex {
  const { protocol, hostname, port } = new URL(address)
  const host = hostname.replace(/^\[|\]$/g, '')
  const socket =
    protocol === 'mqtts:'
      ? connectTls({ host, port: Number(port || 8883), ...(isIP(host) === 0 && { servername: host }) })
      : connectTcp({ host, port: Number(port || 1883) })
  socket.setNoDelay()
  const stream = new Duplex({
    read: () => undefined,
    // The reader reports the errors of the socket.
    writev: (chunks, done) =>
      void socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer)), () => done()),
    final: (done) => void socket.end(done),
    destroy(error, done) {
      socket.destroy()
      done(error)
    },
  })
  // The library must first handle the last packets, which may say why the broker has closed the connection.
  const close = (error?: Error): void => void setImmediate(() => stream.destroy(error))
  pump(socket, stream, version, receiver).then(() => close(), close)
  return stream
}

async function pump(socket: Socket, stream: Duplex, version: 4 | 5, receiver: Receiver): Promise<void> {
  const framer = new Framer()
  for await (const chunk of socket) {
    receiver.onBytes()
    const messages: Message[] = []
    for (const packet of framer.take(chunk as Buffer)) {
      if (packet.head[0]! >> 4 === PUBLISH) messages.push(messageOf(packet, version))
      else if (packet.isCut) throw new Error('the broker has sent a packet that is too large')
      else stream.push(Buffer.concat([packet.head, packet.body]))
    }
    if (messages.length === 0) continue
    await receiver.onMessages(messages)
    const acks = messages.flatMap(({ qos, id }) =>
      qos === 0 ? [] : [qos === 1 ? PUBACK : PUBREC, 2, id >> 8, id & 255],
    )
    if (acks.length > 0) await new Promise((resolve) => stream.write(Buffer.from(acks), resolve))
  }
}

/** Cuts a stream into packets. */
class Framer {
  #head: number[] = []
  /** The length of the body, once the fixed header is complete. */
  #length: number | undefined
  #read = 0
  #parts: Buffer[] = []

  take(chunk: Buffer): Packet[] {
    const packets: Packet[] = []
    for (let at = 0; at < chunk.length;) {
      if (this.#length === undefined) {
        const byte = chunk[at++]!
        if (this.#head.push(byte) > 5) throw new Error('the answer is not MQTT')
        if (this.#head.length > 1 && byte < 128) this.#length = varintAt(this.#head, 1).value
      } else {
        const part = chunk.subarray(at, at + this.#length - this.#read)
        if (this.#read < MAX_HELD_BYTES) this.#parts.push(part.subarray(0, MAX_HELD_BYTES - this.#read))
        this.#read += part.length
        at += part.length
      }
      if (this.#read !== this.#length) continue
      packets.push({
        head: Buffer.from(this.#head),
        body: Buffer.concat(this.#parts),
        isCut: this.#read > MAX_HELD_BYTES,
      })
      ;[this.#head, this.#length, this.#read, this.#parts] = [[], undefined, 0, []]
    }
    return packets
  }
}

/** The properties of version 5 are skipped unread. */
function messageOf({ head, body, isCut }: Packet, version: 4 | 5): Message {
  const qos = (head[0]! >> 1) & 3
  const topicEnd = 2 + body.readUInt16BE(0)
  const idEnd = topicEnd + (qos === 0 ? 0 : 2)
  const properties = version === 5 ? varintAt(body, idEnd) : { value: 0, end: idEnd }
  return {
    topic: body.toString('utf8', 2, topicEnd),
    payload: isCut ? undefined : body.subarray(properties.end + properties.value),
    qos,
    id: qos === 0 ? 0 : body.readUInt16BE(topicEnd),
    isRetained: (head[0]! & 1) === 1,
  }
}

function varintAt(bytes: ArrayLike<number>, from: number): { value: number; end: number } {
  let [value, end] = [0, from]
  do value += (bytes[end]! & 127) << (7 * (end - from))
  while (bytes[end++]! >= 128 && end < from + 4)
  return { value, end }
}
