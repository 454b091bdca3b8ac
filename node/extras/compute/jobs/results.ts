import { text } from 'node:stream/consumers'
import { generationOf } from '../../../../consensus/cell-state/index.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { addEntries, type AddEntry, type AddRow, type Content } from '../../../files/content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { beginPeriod, claimUntil } from '../../../files/pins/index.ts'
import type { Job } from './commands.ts'
import type { Outcome } from '../sandbox/index.ts'

/** How long a cell remembers a job that has ended. Its content is pinned a little longer. */
export const RETENTION_MS = 7 * 86_400_000

const UNDECIDED = new Set([
  'E_NO_QUORUM',
  'E_OUTCOME_UNKNOWN',
  'E_TIMEOUT',
  'E_CELL_BUSY',
  'E_CELL_NOT_LEADER',
  'E_STOPPING',
])

/** The outcome of a program that has exited by itself. */
export type Exited = Extract<Outcome, { exitCode: number }>

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}

async function* entriesOf({ exitCode, stdout, out }: Exited): AsyncGenerator<AddEntry> {
  yield { path: 'exit-code', content: once(Buffer.from(`${exitCode}\n`)) }
  for (const { path, bytes, link } of out) yield { path, ...(bytes && { content: once(bytes) }), ...(link && { link }) }
  yield { path: 'stdout', content: once(stdout) }
}

async function rootOf(rows: AsyncIterable<AddRow>): Promise<string> {
  let root = ''
  for await (const { cid } of rows) root = cid
  return root
}

export async function exitCodeOf(content: Content, result: string, signal: AbortSignal): Promise<number> {
  return Number.parseInt(await text(content.cat(`${result}/exit-code`, { length: 16 }, ownWork(signal))), 10)
}

/** Computes the CID that `add` would give, without storing or announcing anything. */
export function cidOf(
  entries: AsyncIterable<AddEntry>,
  signal: AbortSignal,
  wrapWithDirectory = false,
): Promise<string> {
  const store = { put: async <Cid>(cid: Cid) => cid }
  return rootOf(addEntries(entries, { wrapWithDirectory }, { store, signal }))
}

export const resultCid = (outcome: Exited, signal: AbortSignal): Promise<string> =>
  cidOf(entriesOf(outcome), signal, true)

export async function* asFile(bytes: Uint8Array): AsyncGenerator<AddEntry> {
  yield { path: '', content: once(bytes) }
}

export function storeResult(content: Content, outcome: Exited, signal: AbortSignal): Promise<string> {
  return rootOf(content.add(entriesOf(outcome), { wrapWithDirectory: true }, ownWork(signal)))
}

export function storeFile(content: Content, bytes: Uint8Array, signal: AbortSignal): Promise<string> {
  return rootOf(content.add(asFile(bytes), { wrapWithDirectory: false }, ownWork(signal)))
}

/** A restore without content leaves jobs that are done, and whose results no member has. */
export async function hasLostResult(node: NodeContext, job: Job | undefined, signal: AbortSignal): Promise<boolean> {
  const [result, generation] = [job?.end?.result, generationOf(node.cellState!.tree)]
  if (result === undefined || generation === undefined || job!.order > generation.previous.index) return false
  const status = await node.operations.pins.status(result, { local: false }, ownWork(signal)).catch(() => undefined)
  return status?.copies.some((copy) => copy.status === 'pinned') !== true
}

/**
 * Pins content for as long as its job is remembered.
 *
 * @returns why the cell has refused the pin. The job is still of use then.
 * @throws {CodedError} if the cell has not decided, so that another try may succeed
 */
export async function keep(node: NodeContext, cids: readonly string[], name: string): Promise<string | undefined> {
  if (cids.length === 0) return undefined
  const proposer = { cell: node.cellState!, self: node.membership.self.peerId }
  const period = beginPeriod(node.clock)
  // Whole hours, so that content that is used again and again is not claimed each time.
  const expires = (Math.ceil((period.start + RETENTION_MS) / 3_600_000) + 1) * 3_600_000
  try {
    await claimUntil(proposer, cids, { by: 'job', name, expires, period })
    return undefined
  } catch (error) {
    if (UNDECIDED.has(codeOf(error))) throw error
    node.log.forComponent('kairos:jobs').warn('the content of a job is not pinned', { reason: messageOf(error) })
    return messageOf(error)
  }
}
