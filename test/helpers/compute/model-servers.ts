import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'

export const COMMIT = 'c0ffee'.padEnd(40, '0')

export async function listen(handler: RequestListener) {
  const server = createServer(handler).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const close = () => new Promise((resolve) => server.close(resolve).closeAllConnections())
  return { url: `http://127.0.0.1:${server.address().port}`, close }
}

export interface Repository {
  files: Record<string, Buffer>
  /** Further fields of the hub's description, such as `gated`. */
  info?: object
  /** Like some mirrors, the hub states neither sizes nor hashes. */
  isMirror?: boolean
  /** Bytes that the hub sends in place of a file's own. */
  damaged?: Record<string, Buffer>
  /** The hub sends no byte of a file beyond this offset, and leaves the connection open or cuts it. */
  stop?: { at: number; cuts?: boolean } | undefined
}

/** A server with the part of Hugging Face's API that `kairos model pull` uses. */
export async function mockHub() {
  const repositories: Record<string, Repository> = {}
  const requests: { path: string; from: number; token: string | undefined }[] = []
  const server = await listen(({ url, headers, method }, response) => {
    const [, described] = /^\/api\/models\/(.+)\/revision\/main/.exec(url) ?? []
    const [, name = described, path] = new RegExp(`^/(.+)/resolve/${COMMIT}/(.+)$`).exec(url) ?? []
    const repository = repositories[name]
    if (repository === undefined) return void response.writeHead(404).end()
    if (path === undefined) return void response.end(JSON.stringify(describe(repository)))
    const bytes = repository.damaged?.[path] ?? repository.files[path]
    const from = Number(/\d+/.exec(headers.range ?? '0')[0])
    if (method === 'GET') requests.push({ path, from, token: headers.authorization })
    const range = from > 0 && { 'content-range': `bytes ${from}-${bytes.length - 1}/${bytes.length}` }
    response.writeHead(range ? 206 : 200, { 'content-length': bytes.length - from, ...range })
    const { stop } = repository
    if (method === 'HEAD' || stop === undefined || stop.at >= bytes.length || (stop.cuts && from > 0))
      response.end(bytes.subarray(from))
    else response.write(bytes.subarray(from, stop.at), () => stop.cuts && response.socket.end())
  })
  return { ...server, repositories, requests }
}

function describe({ files, info, isMirror }: Repository): object {
  const siblings = Object.entries(files).map(([rfilename, bytes]) => {
    const blobId = hash('sha1', Buffer.concat([Buffer.from(`blob ${bytes.length}\0`), bytes]))
    const lfs = !rfilename.endsWith('.json') && { lfs: { sha256: hash('sha256', bytes) } }
    return isMirror ? { rfilename } : { rfilename, size: bytes.length, blobId, ...lfs }
  })
  return { sha: COMMIT, gated: false, cardData: { license: 'mit' }, siblings, ...info }
}

/** A server with the part of Ollama's API that the node uses. Like Ollama, it cuts long input unless that is forbidden. */
export function mockOllama() {
  return listen(async (request, response) => {
    const send = (value: object) => response.write(`${JSON.stringify(value)}\n`)
    const body = request.method === 'POST' ? await json(request) : {}
    const input = body.input ?? body.messages?.at(-1).content ?? ''
    if (request.url === '/v1/models') send({ data: [{ id: 'echo:latest' }] })
    else if (input.length > 100 && body.truncate === false) {
      response.statusCode = 400
      send({ error: 'the input length exceeds the context length' })
    } else if (request.url === '/api/embed') send({ embeddings: [[0.5, input.length]], prompt_eval_count: 1 })
    else {
      if (body.stream) send({ message: { content: input }, done: false })
      send({ message: { content: body.stream ? '' : input }, done: true, done_reason: 'stop', eval_count: 1 })
    }
    response.end()
  })
}

/** Writes stand-ins for llama.cpp's programs into a directory, for `models.llama_path`. */
export async function installFakeLlama(directory: string): Promise<string> {
  await mkdir(directory, { recursive: true })
  const start = `#!/bin/sh\nexec '${process.execPath}' '${join(import.meta.dirname, 'model-engine.ts')}' "$0" "$@"\n`
  for (const program of ['llama-server', 'llama-quantize'])
    await writeFile(join(directory, program), start, { mode: 0o755 })
  return directory
}
