import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect } from 'node:net'

/**
 * A reverse proxy under the path `/kairos`, which speaks HTTP/1.0 to the node as nginx does by default.
 *
 * @param keep - how many bytes of a body it passes on, as if the node had been killed after them
 */
export async function startOldProxy(api: string, keep = Infinity) {
  const { hostname, port, host } = new URL(api)
  const server = createServer((asked, answer) => {
    const upstream = connect(Number(port), hostname)
    const headers = Object.entries({ ...asked.headers, host, connection: 'close' }).filter(([name]) => name !== 'te')
    const lines = headers.map(([name, value]) => `${name}: ${value}\r\n`).join('')
    upstream.write(`GET ${asked.url.replace('/kairos', '')} HTTP/1.0\r\n${lines}\r\n`)
    const parts = []
    upstream.on('data', (part) => parts.push(part)).on('error', () => answer.destroy())
    upstream.on('end', () => {
      const all = Buffer.concat(parts)
      const end = all.indexOf('\r\n\r\n')
      const [status, ...fields] = all.subarray(0, end).toString().split('\r\n')
      answer.writeHead(Number(status.split(' ')[1]), Object.fromEntries(fields.map((field) => field.split(': '))))
      answer.end(all.subarray(end + 4).subarray(0, keep))
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { url: `http://127.0.0.1:${server.address().port}/kairos`, stop: () => server.close() }
}
