import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import dns from 'dns-packet'

const [SERVER_FAILURE, NO_SUCH_NAME] = [2, 3]

/** A name server on loopback. `texts` maps a domain to the TXT records of its `_dnslink`, or to null for a failure. */
export async function startDnsServer(texts = new Map()) {
  const asked = []
  const socket = createSocket('udp4').on('message', (message, from) => {
    const { id, questions } = dns.decode(message)
    const { name } = questions[0]
    asked.push(name)
    const found = texts.get(name.replace(/^_dnslink\./, ''))
    const flags = found === null ? SERVER_FAILURE : found === undefined ? NO_SUCH_NAME : 0
    const answers = (found ?? []).map((data) => ({ type: 'TXT', name, ttl: 0, data }))
    socket.send(dns.encode({ type: 'response', id, flags, questions, answers }), from.port, from.address)
  })
  await once(socket.bind(0, '127.0.0.1'), 'listening')
  return { address: `127.0.0.1:${socket.address().port}`, texts, asked, close: () => socket.close() }
}
