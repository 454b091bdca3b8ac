import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'

const REQUEST_TIMEOUT_MS = 3000

/**
 * Asks a node of the local mesh directly. `fetch` would hand the token to the proxy that the environment names.
 *
 * @param body - JSON for a POST
 * @returns the body of the answer
 */
export async function ask(
  { api, token }: { api: string; token: string },
  route: string,
  body?: string,
): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const method = body === undefined ? 'GET' : 'POST'
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
  const sent = request(`${api}/api/v1/${route}`, { method, headers, signal, agent: false }).end(body)
  // A later error also ends the reading of the answer.
  sent.on('error', () => undefined)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const answer = await text(response)
  if (response.statusCode !== 200) throw new Error(`${route}: ${response.statusCode}`)
  return answer
}
