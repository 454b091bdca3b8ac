import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'

/** Opens a streaming route of the node in this directory. @returns its lines, until the signal aborts */
export async function openLines(directory: string, route: string, signal: AbortSignal) {
  const [url, token] = await Promise.all(['api', 'api.token'].map((file) => readFile(join(directory, file), 'utf8')))
  const headers = { authorization: `Bearer ${token.trim()}` }
  const response = await fetch(`${url.trim()}/api/v1/${route}`, { headers, signal })
  if (!response.ok) throw new Error(`${route}: ${await response.text()}`)
  // The end of the stream is how tests leave it, so it is not an error.
  return createInterface({ input: Readable.fromWeb(response.body) }).on('error', () => undefined)
}

/** @returns a list that grows by each row of the route */
export async function collectRows(directory: string, route: string, signal: AbortSignal) {
  const rows = []
  ;(await openLines(directory, route, signal)).on('line', (line) => rows.push(JSON.parse(line)))
  return rows
}
