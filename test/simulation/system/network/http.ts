/** Node's HTTP runs as it is, except where it reads the real clock or would share connections between processes. */
import http from 'node:http'
import net from 'node:net'
import { Readable } from 'node:stream'
import { currentTask, unsimulated } from '../kernel.ts'
import { replace } from '../patch.ts'

const STATUSES_WITHOUT_BODY = [204, 205, 304]

/** Node's own `fetch` closes connections when the garbage collector runs. This one follows no redirects. */
async function fetch(input: string | URL | Request, init: RequestInit = {}): Promise<Response> {
  const request = new Request(input, { ...init, signal: null })
  if (!request.url.startsWith('http:')) unsimulated(`a request to ${request.url}`)
  const body = request.body === null ? undefined : Buffer.from(await request.arrayBuffer())
  const signal = init.signal ?? undefined
  const options = { method: request.method, headers: Object.fromEntries(request.headers), agent: false, signal }
  const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
    const fail = (cause: Error) => reject(signal?.aborted ? signal.reason : new TypeError('fetch failed', { cause }))
    http.request(request.url, options, resolve).on('error', fail).end(body)
  })
  const status = answer.statusCode!
  const stream = STATUSES_WITHOUT_BODY.includes(status) ? null : (Readable.toWeb(answer) as ReadableStream)
  return new Response(stream, { status, headers: answer.headers as Record<string, string> })
}

function giveEachProcessAnAgent(): void {
  const agents = new WeakMap<object, http.Agent>()
  replace(process.getBuiltinModule('_http_agent')!, {
    get globalAgent() {
      const task = currentTask()
      if (!agents.has(task)) agents.set(task, new http.Agent({ keepAlive: true, timeout: 5000 }))
      return agents.get(task)
    },
  })
}

export function simulateHttp(): void {
  const { kConnectionsCheckingInterval } = process.getBuiltinModule('_http_server') as any
  replace(http.Server.prototype, {
    // The parser measures `headersTimeout` and `requestTimeout` by the real clock, so their timer is stopped at once.
    set [kConnectionsCheckingInterval](timer: NodeJS.Timeout) {
      timer.close()
    },
  })
  replace(http.ServerResponse.prototype, {
    get sendDate() {
      return false
    },
    set sendDate(_wanted) {},
  })
  replace(http.Agent.prototype, { createConnection: net.createConnection })
  giveEachProcessAnAgent()
  replace(globalThis, { fetch })
}
