import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer, isIPv6, type Socket } from 'node:net'
import dns from 'dns-packet'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'

const MAX_QUERY_BYTES = 512
const MAX_CONNECTIONS = 64
const CONNECTION_MS = 5000
const REFUSED = 5

/**
 * Answers a query for a challenge's record. An answer is longer than its query only while a
 * challenge is open, so the responder is of no use for flooding others.
 *
 * @param records - by name; the value is empty between challenges
 * @returns undefined for what is not a query
 */
export function answerQuery(bytes: Buffer, records: ReadonlyMap<string, string>): Buffer | undefined {
  try {
    // The header must announce one question.
    if (bytes.length > MAX_QUERY_BYTES || bytes.readUInt16BE(4) !== 1) return undefined
    const { id, type, questions = [] } = dns.decode(bytes)
    if (type !== 'query') return undefined
    const { name, type: wanted } = questions[0]!
    const data = records.get(name.toLowerCase())
    const answers = data && wanted === 'TXT' ? [{ type: wanted, name, ttl: 0, data }] : []
    const flags = data === undefined ? REFUSED : dns.AUTHORITATIVE_ANSWER
    return dns.encode({ type: 'response', id, flags, questions, answers })
  } catch {
    return undefined
  }
}

/** A name server for nothing but the records of challenges. @returns a function that stops it */
export async function startResponder(host: string, port: number, records: ReadonlyMap<string, string>) {
  const udp = createSocket(isIPv6(host) ? 'udp6' : 'udp4', (query, sender) => {
    const answer = answerQuery(query, records)
    if (answer !== undefined && sender.port !== 0) udp.send(answer, sender.port, sender.address, () => undefined)
  })
  const sockets = new Set<Socket>()
  const tcp = createServer((socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)))
    serveStream(socket, records)
  })
  tcp.maxConnections = MAX_CONNECTIONS
  const stop = async (): Promise<void> => {
    for (const socket of sockets) socket.destroy()
    await Promise.all([udp[Symbol.asyncDispose](), new Promise((resolve) => tcp.close(resolve))])
  }
  try {
    await once(tcp.listen({ host, port, exclusive: true }), 'listening')
    await once(udp.bind({ address: host, port, exclusive: true }), 'listening')
    udp.on('error', () => undefined)
    return stop
  } catch (cause) {
    await stop()
    throw new CodedError('E_LISTEN', `cannot answer DNS on port ${port} of ${host}: ${messageOf(cause)}`, {
      hint: 'set https.acme.dns_host to an address that no other name server uses, or forward port 53 to another https.acme.dns_port',
      cause,
    })
  }
}

/** Answers one query, which follows its length. */
function serveStream(socket: Socket, records: ReadonlyMap<string, string>): void {
  const late = setTimeout(() => socket.destroy(), CONNECTION_MS)
  let seen = Buffer.alloc(0)
  socket.on('error', () => socket.destroy()).once('close', () => clearTimeout(late))
  socket.on('data', function onData(chunk: Buffer) {
    seen = Buffer.concat([seen, chunk])
    const length = seen.length < 2 ? 0 : seen.readUInt16BE()
    if (length <= MAX_QUERY_BYTES && seen.length < 2 + length) return
    const answer = answerQuery(seen.subarray(2, 2 + length), records)
    if (answer === undefined) socket.destroy()
    else socket.off('data', onData).end(Buffer.concat([Buffer.of(answer.length >> 8, answer.length & 255), answer]))
  })
}
