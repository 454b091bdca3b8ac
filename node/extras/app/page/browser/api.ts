import type { ErrorDetails } from '../../../../../protocols/shared/errors.ts'
import type { DocumentOf, GivenParams, Route, RowOf } from '../../../../base/http/route.ts'
import { FrameReader, FRAMES_HEADER } from '../../../../base/http/frames.ts'
import type { showCell } from '../../../../mesh/cell/routes.ts'
import { addressOf } from './address.ts'
import { events } from './events.ts'
import { inPageWords } from './refusals.ts'
import { t } from './words.ts'

/** An error from the node, with its message and a remedy. */
export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly code: string
  readonly hint: string | undefined
  readonly details: ErrorDetails | undefined

  constructor(code: string, message: string, hint?: string, details?: ErrorDetails) {
    super(message)
    this.code = code
    this.hint = hint
    this.details = details
  }

  /** `JSON.stringify` would omit an error's message. */
  toJSON(): object {
    return { code: this.code, message: this.message, hint: this.hint }
  }
}

/** Converts whatever was thrown, also by node code that runs in this browser. */
export function refusalOf(error: unknown): ApiError {
  if (error instanceof ApiError) return error
  const { code, message = String(error), hint } = Object(error) as Partial<Refusal['error']>
  // This is a fault of the page itself, which must fail a test.
  if (error instanceof ReferenceError) console.error(error)
  return errorIn({ error: { code: typeof code === 'string' ? code : 'E_INTERNAL', message, ...(hint && { hint }) } })
}

const UNREACHABLE = 'E_NODE_UNREACHABLE'

/** Whether the node did not answer at all. */
export function isAway(error: unknown): boolean {
  return error instanceof ApiError && error.code === UNREACHABLE
}

/**
 * Asks the node that served this page. A route is named by its type, so that its schemas stay out of the page:
 * `get<typeof listPeers>('/api/v1/peers')`.
 */
export async function get<R extends Route>(path: R['path'], params: GivenParams<R>, signal?: AbortSignal) {
  const response = await send(`${path}${queryOf(params)}`, signal === undefined ? {} : { signal })
  return (await response.json()) as DocumentOf<R>
}

/** The advice in the answers to changes. `Action` takes it, so that it is shown even if a room ignores the answer. */
export const unshown: string[] = []

export async function post<R extends Route>(
  path: R['path'],
  params: GivenParams<R>,
  method: R['method'] = 'POST',
): Promise<DocumentOf<R>> {
  const headers = { 'content-type': 'application/json' }
  const wasAway = events.lostSince !== undefined
  const response = await send(path, { method, headers, body: JSON.stringify(params) }).catch((error) => {
    if (!isAway(error)) throw error
    throw new ApiError(
      UNREACHABLE,
      wasAway
        ? t('The node does not answer, and this change cannot be queued.')
        : t('The node does not answer any more, so it may or may not have made this change.'),
      t('Try again when the node is back'),
    )
  })
  const answer = await response.json()
  const { advice, warnings, givenUp } = Object(answer) as Record<string, string[] | undefined>
  if (!(params as { dryRun?: boolean }).dryRun)
    unshown.push(...(givenUp?.map((loss) => t('Given up: {0}', loss)) ?? []), ...(advice ?? []), ...(warnings ?? []))
  return answer as DocumentOf<R>
}

/** All rows of a route that ends by itself. */
export async function list<R extends Route>(path: R['path'], params: GivenParams<R>, signal?: AbortSignal) {
  const body = await whole(`${path}${queryOf(params)}`, signal === undefined ? {} : { signal })
  return rowsIn<RowOf<R>>(await body.text())
}

export async function bytes<R extends Route>(path: R['path'], params: GivenParams<R>): Promise<Uint8Array> {
  return new Uint8Array(await (await whole(`${path}${queryOf(params)}`, {})).arrayBuffer())
}

/** The body of a streamed answer, checked to be complete: a proxy may hide that it was cut. */
async function whole(path: string, init: RequestInit): Promise<Blob> {
  const response = await send(path, { ...init, headers: { [FRAMES_HEADER]: '1' } })
  if (!response.headers.has(FRAMES_HEADER)) return response.blob()
  const frames = new FrameReader()
  const parts = frames.read(new Uint8Array(await response.arrayBuffer()))
  const { end } = frames
  if (end === undefined) throw new ApiError(UNREACHABLE, t('The connection to the node was lost.'))
  if (end !== '') throw errorIn(JSON.parse(end) as Refusal)
  return new Blob(parts as Uint8Array<ArrayBuffer>[])
}

/** @throws {ApiError} the error that rows may end with */
export function rowsIn<T>(text: string): T[] {
  const rows = text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as T]))
  const last = rows.at(-1)
  if (last !== undefined && isRefusal(last)) throw errorIn(last)
  return rows
}

/** Without a quorum, a read is answered from what this node holds, and the frame says so. */
export async function send(path: string, init: RequestInit): Promise<Response> {
  if ((init.method ?? 'GET') !== 'GET') return request(path, init)
  const route = path.split('?')[0]!
  const mayBeStale = !withoutStale.has(route) && !/[?&]stale=/.test(path)
  const isStale = mayBeStale && events.noQuorumSince !== undefined
  try {
    const answer = request(isStale ? `${path}${path === route ? '?' : '&'}stale=true` : path, init)
    return await (mayBeStale && !isStale ? whileQuorate(answer) : answer)
  } catch (error) {
    if (isStale && (error as ApiError).details?.subject === 'stale') withoutStale.add(route)
    else if (lacksQuorum(error) && mayBeStale && !isStale) void awaitQuorum(path, error as ApiError)
    else throw error
    return send(path, init)
  }
}

/** The routes that have refused the parameter `stale`. */
const withoutStale = new Set<string>()
const QUORUM_AGAIN_MS = 2000

const PATIENCE_MS = 700
let asked: Promise<boolean> | undefined

/** Slow reads share one question about the cell. A node that cannot tell counts as having a quorum. */
function areVotersAway(): Promise<boolean> {
  return (asked ??= request('/api/v1/cell', {})
    .then((response) => response.json())
    .then(
      (cell: DocumentOf<typeof showCell>) => cell.hasQuorum === false,
      () => false,
    )
    .finally(() => (asked = undefined)))
}

/** The node waits seconds for a quorum before it refuses a read, but it can say at once that its voters are away. */
function whileQuorate(answer: Promise<Response>): Promise<Response> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      async () => (await areVotersAway()) && reject(new ApiError('E_NO_QUORUM', '')),
      PATIENCE_MS,
    )
    void answer.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

function lacksQuorum(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'E_NO_QUORUM'
}

/** Waits until there is a quorum. The read alone cannot tell, because it may only have been slow. */
async function awaitQuorum(path: string, { details }: ApiError): Promise<void> {
  if (events.noQuorumSince !== undefined) return
  events.isUnadmitted = details?.kind === 'not-admitted'
  events.setNoQuorum(Date.now())
  const isLacking = () =>
    request(path, {}).then(
      ({ body }) => body?.cancel(),
      (error) => lacksQuorum(error) || isAway(error),
    )
  do await new Promise((resolve) => setTimeout(resolve, QUORUM_AGAIN_MS))
  while ((await areVotersAway()) || (await isLacking()))
  events.setNoQuorum(undefined)
}

async function request(path: string, init: RequestInit): Promise<Response> {
  const response = await fetch(addressOf(path), init).catch((error: unknown) => {
    if (init.signal?.aborted) throw error
    throw new ApiError(UNREACHABLE, t('The node does not answer.'), t('Check that it is running: kairos doctor'))
  })
  if (response.ok) return response
  const refusal: unknown = await response.json().catch(() => undefined)
  if (isRefusal(refusal)) throw errorIn(refusal)
  // A proxy answers in place of a node that is away.
  if (response.status >= 502 && response.status <= 504)
    throw new ApiError(UNREACHABLE, t('The node does not answer.'), t('Check that it is running: kairos doctor'))
  throw new ApiError('E_NOT_A_NODE', t('The node answered with status {0} and gave no reason.', response.status))
}

interface Refusal {
  error: { code: string; message: string; hint?: string; details?: ErrorDetails }
}

function isRefusal(value: unknown): value is Refusal {
  return value !== null && typeof value === 'object' && 'error' in value && Object.keys(value).length === 1
}

function errorIn({ error }: Refusal): ApiError {
  const { message, hint } = inPageWords(error)
  return new ApiError(error.code, message, hint, error.details)
}

export function queryOf(params: object): string {
  const given = Object.entries(params).filter(([, value]) => value !== undefined)
  const text = (value: unknown) =>
    typeof value === 'object' && !Array.isArray(value) ? JSON.stringify(value) : `${value}`
  const query = new URLSearchParams(given.map(([name, value]): [string, string] => [name, text(value)])).toString()
  return query === '' ? '' : `?${query}`
}
