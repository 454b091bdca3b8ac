import { stat } from 'node:fs/promises'
import {
  request as httpRequest,
  type ClientRequest,
  type ClientRequestArgs,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http'
import { request as httpsRequest } from 'node:https'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { refuseDeepNesting } from '../../../protocols/shared/nesting.ts'
import { resolvePaths } from '../config/paths.ts'
import { freeBuffer } from '../host/block-buffers.ts'
import { countBuffers } from '../host/heap.ts'
import { FRAMES_HEADER } from '../http/frames.ts'
import { fillPath } from '../http/path-template.ts'
import { queryOf } from '../http/query-of.ts'
import { JSON_TYPE, type DocumentOf, type Endpoint, type GivenParams, type Route, type RowOf } from '../http/route.ts'
import { SOCKET_NAME, socketAddress } from '../http/socket-path.ts'
import { readApiFiles } from '../storage/api-file.ts'
import { bytesOf, documentOf, refusalOf, rowsOf } from './answers.ts'
import { showsProgress, type Io } from './io.ts'

const BULK_READ_BYTES = 1_048_576

/** The running node, as verbs see it: through its HTTP API only. */
export interface Client {
  /** The address of the node's API. */
  url(): Promise<string>
  /** The one document that a route answers with. */
  ask<R extends Route>(route: R | Endpoint, params?: GivenParams<R>): Promise<DocumentOf<R>>
  /** Rows of a stream, until it ends or `--timeout` is over. */
  rows<R extends Route>(route: R | Endpoint, params?: GivenParams<R>): AsyncIterable<RowOf<R>>
  /** @param options - with `isLent`, a chunk may be freed as soon as the next one is asked for, which halves its cost */
  bytes<R extends Route>(
    route: R | Endpoint,
    params?: GivenParams<R>,
    options?: { isLent: boolean },
  ): AsyncIterable<Uint8Array>
  /** Sends a body as it comes; the rows come while it is sent. */
  upload<R extends Route>(route: R | Endpoint, params: GivenParams<R>, body: Body): AsyncIterable<RowOf<R>>
}

interface Body {
  type: string
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>
}

interface Access {
  /** The request goes to this Unix socket instead of the URL. */
  socketPath?: string
  url: string
  token: string
  /** Of the node on this path. Its certificate is for the names that others know, and not for where it is asked here. */
  isOwn: boolean
}

/** Where the node listens: flag, variable, or the files of the node's own directory. */
export function createClient(io: Io): Client {
  return clientOf(io, undefined)
}

/** Runs `use` with a client for the Unix socket of the node on this path. @throws {CodedError} E_USAGE */
export async function* onSocket<T>(io: Io, use: (client: Client) => AsyncIterable<T>): AsyncGenerator<T> {
  const socket = await openSocket(io)
  if (socket === undefined)
    throw new CodedError('E_USAGE', 'the node is not reached through a Unix socket of this machine')
  try {
    yield* use(socket.client)
  } finally {
    socket.release()
  }
}

/** Runs `use` with a client for the Unix socket of the node on this path, or else with the usual client. */
export async function preferSocket<T>(io: Io, use: (client: Client, isOnSocket: boolean) => Promise<T>): Promise<T> {
  const socket = await openSocket(io)
  return use(socket?.client ?? createClient(io), socket !== undefined).finally(socket?.release)
}

async function openSocket(io: Io): Promise<{ client: Client; release: () => void } | undefined> {
  const { token, isOwn } = await findNode(io)
  if (!isOwn) return undefined
  const path = join(resolvePaths({ path: io.flags.path, env: io.env }).root, SOCKET_NAME)
  if ((await stat(path).catch(() => undefined))?.isSocket() !== true) return undefined
  const { address, release } = socketAddress(path)
  const access = { url: 'http://localhost', token, isOwn, socketPath: address }
  return { client: clientOf(io, Promise.resolve(access)), release }
}

function clientOf(io: Io, known: Promise<Access> | undefined): Client {
  const open = async (route: Endpoint, given: object = {}, isBulk = false): Promise<IncomingMessage> => {
    refuseDeepNesting(given)
    const params = io.isStale && takesStale(route) ? { ...given, stale: true } : given
    const takesJson = route.accepts.includes(JSON_TYPE)
    const { path, remaining } = fillPath(route.path, params)
    const onNode = io.peer === undefined ? '' : `/nodes/${encodeURIComponent(io.peer.name)}`
    const target = `${onNode}${path}${takesJson ? '' : queryOf(remaining, route.repeatsLists)}`
    known ??= findNode(io)
    const type = takesJson ? JSON_TYPE : undefined
    const sent = openRequest(await known, io.signal, { method: route.method, target, type, isBulk })
    return answerOf(sent, takesJson ? JSON.stringify(remaining) : undefined)
  }
  // A client that works in the background of a verb is given no terminal.
  const isWatched = () => io.stderr !== undefined && showsProgress(io)
  const awaited = <T>(route: Endpoint, work: Promise<T>) => (isWatched() ? io.waitFor(describeWait(route), work) : work)
  const watched = <T>(route: Endpoint, items: AsyncIterable<T>): AsyncIterable<T> =>
    isWatched() ? awaitingEach(items, (next) => awaited(route, next)) : items
  return {
    url: async () => (await (known ??= findNode(io))).url,
    ask: async (route, params) => documentOf(await awaited(route, open(route, params))),
    async *rows(route, params) {
      const rows = rowsOf<never>(await awaited(route, open(route, params)))
      yield* isLive(route, params) ? rows : watched(route, rows)
    },
    async *bytes(route, params, options) {
      const chunks = bytesOf(await awaited(route, open(route, params, true)), options?.isLent ? free : count)
      // On a terminal, a notice would land in the middle of the data.
      yield* isLive(route, params) || io.stdout?.isTTY === true ? chunks : watched(route, chunks)
    },
    async *upload(route, params, { type, chunks }) {
      known ??= findNode(io)
      const { path, remaining } = fillPath(route.path, params)
      const target = `${path}${queryOf(remaining, route.repeatsLists)}`
      const sent = openRequest(await known, io.signal, { method: route.method, target, type })
      // The node asks for the body once it has accepted the request, and may refuse the rest of it while it comes.
      sent.setHeader('expect', '100-continue')
      sent.setHeader('connection', 'keep-alive')
      let unread: unknown
      const read = async function* () {
        try {
          yield* chunks
        } catch (error) {
          unread = error
          throw error
        }
      }
      sent.once('continue', () => void pipeline(read, sent).catch(() => undefined))
      // Until the body is sent, the command may be waiting for its own input.
      const answered = Promise.withResolvers<void>()
      sent.once('finish', () => void awaited(route, answered.promise))
      sent.flushHeaders()
      try {
        yield* rowsOf(await responseOf(sent))
      } catch (error) {
        // What could not be read here matters more than that the node then missed it.
        throw unread ?? error
      } finally {
        answered.resolve()
        sent.destroy()
      }
    },
  }
}

const count = ({ length }: Uint8Array): void => countBuffers(length)

/** A piece that is too small to be freed keeps its length. */
function free(piece: Uint8Array): void {
  freeBuffer(piece)
  count(piece)
}

function describeWait(route: Endpoint): string {
  if (route.waitsFor !== undefined) return route.waitsFor
  if (takesStale(route)) return 'the voters of the cell to answer'
  return route.method === 'GET' ? 'the node to answer' : 'the node, and for any other nodes that it needs'
}

/** Silence is normal in a stream that does not end by itself. */
function isLive({ live }: Endpoint, params: object = {}): boolean {
  return live !== undefined && (live.when === undefined || Reflect.get(params, live.when) === true)
}

async function* awaitingEach<T>(
  items: AsyncIterable<T>,
  awaited: (next: Promise<IteratorResult<T>>) => Promise<IteratorResult<T>>,
): AsyncIterable<T> {
  const iterator = items[Symbol.asyncIterator]()
  try {
    for (let item; (item = await awaited(iterator.next())).done !== true;) yield item.value
  } finally {
    await iterator.return?.()
  }
}

function takesStale(route: Endpoint | Route): boolean {
  return 'params' in route ? 'stale' in route.params.shape : route.takesStale === true
}

/** @throws {CodedError} E_TOKEN_NEEDED: the token of this path's node is for its own address only */
async function findNode({ flags, env }: Io): Promise<Access> {
  const url = flags.api === undefined ? undefined : checkedUrl(flags.api)
  if (url !== undefined && flags.token !== undefined) return { url, token: flags.token, isOwn: false }
  const own = await readApiFiles(resolvePaths({ path: flags.path, env }), flags.token).catch((error: unknown) => {
    if (url === undefined || codeOf(error) !== 'E_NODE_NOT_RUNNING') throw error
    throw tokenNeeded(url)
  })
  const ownUrl = checkedUrl(own.url)
  if (url !== undefined && new URL(url).origin !== new URL(ownUrl).origin) throw tokenNeeded(url)
  return { url: url ?? ownUrl, token: own.token, isOwn: true }
}

function tokenNeeded(url: string): CodedError {
  return new CodedError(
    'E_TOKEN_NEEDED',
    `${url} is not the API of the node on this path, so that node’s token is not sent there`,
    {
      hint: 'give the token of that node with --token or KAIROS_TOKEN, or its directory with --path',
    },
  )
}

function checkedUrl(url: string): string {
  if (/^https?:\/\//.test(url) && URL.canParse(url)) return url.replace(/\/+$/, '')
  throw new CodedError('E_USAGE', `${url} is not the URL of an API`, { hint: 'give one such as http://127.0.0.1:3333' })
}

interface Target {
  /** The answer may be large. */
  isBulk?: boolean
  method: string
  target: string
  type: string | undefined
}

function openRequest(
  { url, token, isOwn, socketPath }: Access,
  signal: AbortSignal,
  { method, target, type, isBulk }: Target,
): ClientRequest {
  const headers: OutgoingHttpHeaders = { authorization: `Bearer ${token}`, [FRAMES_HEADER]: '1' }
  if (type !== undefined) headers['content-type'] = type
  const open = url.startsWith('https:') ? httpsRequest : httpRequest
  const way = isBulk === true && open === httpRequest ? { createConnection: connectForBulk } : { agent: false }
  return open(`${url}${target}`, { method, headers, signal, socketPath, rejectUnauthorized: !isOwn, ...way })
}

/** Node would read 64 KiB at a time, each into new memory. The parser of HTTP copies the body, so one buffer serves. */
function connectForBulk({ socketPath, host, port }: ClientRequestArgs): Socket {
  const buffer = Buffer.allocUnsafeSlow(BULK_READ_BYTES)
  const onread = {
    buffer,
    callback: (length: number): boolean => socket.emit('data', buffer.subarray(0, length)) || true,
  }
  const socket: Socket = connect({
    ...(socketPath ? { path: socketPath } : { host: host!, port: Number(port) }),
    onread,
  })
  return socket
}

async function answerOf(sent: ClientRequest, body?: string): Promise<IncomingMessage> {
  const response = responseOf(sent)
  sent.end(body)
  return response
}

/** @throws {CodedError} what the node answered, or E_NODE_UNREACHABLE */
async function responseOf(sent: ClientRequest): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
  sent.once('response', resolve)
  sent.on('error', (error) => reject(unreachable(sent, error)))
  const response = await promise
  const { statusCode = 500 } = response
  if (statusCode < 300) return response
  throw await refusalOf(response)
}

function unreachable(sent: ClientRequest, cause: Error): CodedError {
  return new CodedError(
    'E_NODE_UNREACHABLE',
    `the node does not answer at ${sent.protocol}//${String(sent.getHeader('host'))} (${codeOf(cause)})`,
    {
      hint: `check the node with ${kairos('doctor')}, or start it with ${kairos('up')}`,
      cause,
    },
  )
}
