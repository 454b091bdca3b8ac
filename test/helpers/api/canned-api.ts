import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { kairosHere } from '../here.ts'
import type { Ended } from '../kairos.ts'

/** Runs a command against an API that gives the same answer to every request. An array is answered as rows. */
export async function answeredWith(status: number, document: object, line: string): Promise<Ended> {
  const body = [document]
    .flat()
    .map((row) => `${JSON.stringify(row)}\n`)
    .join('')
  const server = createServer((_, response) => response.writeHead(status).end(body))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  try {
    return await kairosHere([...line.split(' '), '--api', url, '--token', 'secret'])
  } finally {
    server.close().closeAllConnections()
  }
}
