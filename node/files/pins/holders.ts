// How a node asks the other holders of pins about their copies, and how it answers them.
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { parsePath } from '../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { ownWork, type Asker } from '../../base/http/caller.ts'
import type { PinMesh } from './ports.ts'
import { PIN_STATUSES } from './queries.ts'
import type { PinCopy, PinStatusDocument } from './schemas.ts'
import type { PinOperations } from './types.ts'

/** A node that does not answer in this time is shown as unreachable. */
export const ASK_MS = 5_000
/** The CIDs of one question, which keep it and its answer within the frames of protocols/pins. */
export const MAX_ASKED_CIDS = 500
const MAX_ASKED_CHARACTERS = 60_000
/** The default size of a page that another node requests. */
const DEFAULT_ROWS = 100
const MAX_ROWS = 1000

/** What another node says of its copy; other fields are dropped. */
const copySchema = z.object({
  peerId: z.string().max(128),
  status: z.enum(PIN_STATUSES),
  reason: z
    .object({
      code: z.string().max(32),
      message: z.string().max(1024),
      missing: z.string().max(128).optional(),
      lastBlockSecondsAgo: z.number().optional(),
    })
    .nullable(),
  attempts: z.number(),
  since: z.string().max(40),
  progress: z
    .object({
      blocks: z.number(),
      bytes: z.number(),
      totalBytes: z.number().nullable(),
      bytesPerSecond: z.number(),
    })
    .nullable(),
  bytes: z.int().min(0).exactOptional(),
})
const rowSchema = z.object({ cid: z.string().max(256), copies: z.array(copySchema).max(64) })
const rowsSchema = z.array(rowSchema).max(MAX_ASKED_CIDS)

export type ObservedCopy = Omit<PinCopy, 'peerId' | 'name' | 'proven'>

/** What a holder said about a pin: its copy, or why it could not be asked. Without either, it does not know the pin. */
export interface HolderAnswer {
  copy?: ObservedCopy | undefined
  failure?: unknown
}

/** The holders that did not answer, with the error. They are not asked again, so each costs one wait. */
type SilentHolders = Map<string, unknown>

interface Question {
  mesh: Pick<PinMesh, 'ask' | 'askCopies'>
  peerId: string
  silent: SilentHolders
  waitMs?: number
  signal: AbortSignal
}

/** Asks one holder about many pins. It rejects only when the signal aborts. */
export async function askHolder(question: Question, cids: readonly string[]): Promise<Map<string, HolderAnswer>> {
  const said = new Map<string, HolderAnswer>()
  for (const some of questionsOf(cids)) {
    try {
      const copies = await inTime(question, (signal) => copiesAt(question, some, signal))
      for (const cid of some) said.set(cid, { copy: copies.get(cid) })
    } catch (failure) {
      question.signal.throwIfAborted()
      if (codeOf(failure) === 'E_PEER_UNREACHABLE') question.silent.set(question.peerId, failure)
      // The cell has agreed on the pin, but that node has not applied it yet.
      for (const cid of some) said.set(cid, codeOf(failure) === 'E_PIN_UNKNOWN' ? {} : { failure })
    }
  }
  return said
}

function* questionsOf(cids: readonly string[]): Generator<string[]> {
  let [some, characters] = [[] as string[], 0]
  for (const cid of cids) {
    if (some.length === MAX_ASKED_CIDS || characters + cid.length > MAX_ASKED_CHARACTERS) {
      yield some
      ;[some, characters] = [[], 0]
    }
    some.push(cid)
    characters += cid.length
  }
  yield some
}

async function copiesAt({ mesh, peerId }: Question, cids: string[], signal: AbortSignal) {
  if (cids.length === 1) return new Map([[cids[0]!, await copyAt(mesh, { cid: cids[0]!, peerId, signal })]])
  const rows = rowsSchema.parse(await mesh.askCopies(peerId, cids, signal))
  return new Map(rows.map((row) => [row.cid, copyIn(row, peerId)]))
}

async function inTime<T>(question: Question, ask: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const { peerId, silent, signal, waitMs = ASK_MS } = question
  if (silent.has(peerId)) throw silent.get(peerId)
  const deadline = AbortSignal.timeout(waitMs)
  try {
    return await ask(anySignal([signal, deadline]))
  } catch (error) {
    if (!deadline.aborted) throw error
    silent.set(peerId, new CodedError('E_TIMEOUT', `the node did not answer within ${waitMs / 1000} s`))
    throw silent.get(peerId)
  }
}

function copyIn({ copies }: z.output<typeof rowSchema>, peerId: string): ObservedCopy | undefined {
  return copies.find((copy) => copy.peerId === peerId) as ObservedCopy | undefined
}

/** The answer to `askCopies`. A pin that this node does not know yet has no row. */
export async function ownCopies(pins: PinOperations, cids: readonly string[], asker: Asker) {
  const rows = cids.map(async (given) => {
    try {
      const { cid, copies } = await pins.status(bareCid(given), { local: true }, asker)
      return [{ cid, copies }]
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_UNKNOWN') throw error
      return []
    }
  })
  return (await Promise.all(rows)).flat()
}

interface CopyOf {
  cid: string
  peerId: string
  signal: AbortSignal
}

/** What a node tells of its copy of a pin. @throws {CodedError} as the query */
async function copyAt(mesh: Pick<PinMesh, 'ask'>, { cid, peerId, signal }: CopyOf): Promise<ObservedCopy | undefined> {
  for await (const row of mesh.ask(peerIdFromString(peerId), { cid }, signal)) {
    const copy = copyIn(rowSchema.parse(row), peerId)
    if (copy !== undefined) return copy
  }
  return undefined
}

/** Whether a node says that it has all of a pin. @throws {CodedError} as the query */
export async function claims(mesh: Pick<PinMesh, 'ask'>, copy: CopyOf): Promise<boolean> {
  return (await copyAt(mesh, copy))?.status === 'pinned'
}

/** After the rows of a page: where the next one begins. */
export interface MoreRow {
  next: string
}

/**
 * What this node itself observes of its pins, for other nodes: one row per pin (protocols/query/spec.md, `pins`).
 *
 * @param params - the peer's parameters: `cid`, or `after` and `limit`
 * @throws {CodedError} E_CID_INVALID, E_PARAMETER, E_PIN_UNKNOWN
 */
export async function* localStatuses(
  pins: PinOperations,
  { cid, after, limit = DEFAULT_ROWS }: Readonly<Record<string, unknown>>,
  signal: AbortSignal,
  filter: { closed?: readonly string[] } = {},
): AsyncGenerator<PinStatusDocument | MoreRow> {
  if (cid !== undefined) {
    yield await pins.status(bareCid(cid), { local: true }, ownWork(signal))
    return
  }
  if (!Number.isInteger(limit) || Number(limit) < 1 || Number(limit) > MAX_ROWS)
    throw new CodedError('E_PARAMETER', `limit: give a whole number from 1 to ${MAX_ROWS}`)
  const page = { limit: Number(limit), local: true, ...(after === undefined ? {} : { after: String(after) }) }
  const { statuses, next } = await pins.statuses(filter, page, ownWork(signal))
  yield* statuses
  if (next !== null) yield { next }
}

/** A path below a CID is resolved by fetching: a peer must not make this node fetch what it likes. */
function bareCid(given: unknown): string {
  const { root, segments } = parsePath(String(given))
  if (segments.length > 0)
    throw new CodedError('E_CID_INVALID', 'a node does not resolve paths for other nodes', {
      hint: 'ask for the CID itself',
    })
  return root.toString()
}
