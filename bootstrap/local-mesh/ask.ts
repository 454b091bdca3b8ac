import { once } from 'node:events'
import { Agent, request, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'

const REQUEST_TIMEOUT_MS = 10_000
/** A busy node accepts only a few connections a second. With a new one for each request, its queue would grow without end. */
const agent = new Agent({ keepAlive: true })

export interface Access {
  api: string
  token: string
  /** The request goes to this Unix socket instead of the port. */
  socketPath?: string | undefined
}

export interface Asking {
  method?: string
  /** It takes the place of the usual time limit. */
  signal?: AbortSignal
}

/**
 * Asks a node of the local mesh directly. `fetch` would hand the token to the proxy that the environment names.
 *
 * @param body - JSON
 * @returns the body of the answer
 */
export async function ask(
  { api, token, socketPath }: Access,
  route: string,
  body?: string,
  { method = body === undefined ? 'GET' : 'POST', signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS) }: Asking = {},
): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const sent = request(`${api}/api/v1/${route}`, {
    method,
    headers,
    signal,
    agent,
    ...(socketPath && { socketPath }),
  }).end(body)
  // A later error also ends the reading of the answer.
  sent.on('error', () => undefined)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const answer = await text(response)
  if (response.statusCode !== 200) throw new Error(`${route}: ${response.statusCode} ${answer}`)
  return answer
}
