import { hash } from 'node:crypto'
import { checkpointText } from '../../../consensus/tlog/index.ts'
import type { PhaseReport } from '../../../protocols/phase/index.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { Operations } from '../../base/host/node-context.ts'
import { reportsInExport } from '../../mesh/chain/index.ts'
import { readEntry } from './entries.ts'
import type { Journal } from './journal.ts'
import { parseOrigin } from './origin.ts'
import type { FixedDocument } from './schemas.ts'

/** The most epochs to search after an entry. The second one usually has a report that was made after the entry. */
const MAX_EPOCHS = 32
/** The longest gap between a report's time and the time of the newest entry that was on disk then. */
const MAX_DELAY_MS = 10_000
/** The most heads that are compared with the head in one report. */
const MAX_HEADS = 4_096

type Chain = Pick<Operations['mesh'], 'summary' | 'epochs' | 'exportEpoch'>

/** Whether a phase report names the head. A report carries the hash of the head's text at the end of a CID. */
function isNamed({ heads }: PhaseReport, head: Parameters<typeof checkpointText>[0]): boolean {
  const digest = hash('sha256', checkpointText(head), 'buffer')
  return heads.some((cid) => Buffer.compare(cid.subarray(-digest.byteLength), digest) === 0)
}

/** The reports of a node in an exported epoch. */
function reportsOf(exported: Uint8Array, publicKey: Uint8Array): PhaseReport[] {
  return reportsInExport(exported).filter(({ author }) => Buffer.compare(author, publicKey) === 0)
}

/** Only the epoch itself is exported. The path from the genesis is needed only by a verifier. */
async function reportsAt(chain: Chain, height: number, publicKey: Uint8Array): Promise<PhaseReport[]> {
  try {
    return reportsOf(await chain.exportEpoch(height, height, peerIdOf(publicKey)), publicKey)
  } catch (error) {
    // A later epoch may still fix the entry.
    if (codeOf(error) === 'E_REPORT_ABSENT' || codeOf(error) === 'E_REPORT_NOT_KEPT') return []
    throw error
  }
}

/** Whether a report in the epoch names this journal head, which proves that the entries existed before the epoch. */
export function isFixedBy(exported: Uint8Array, head: Parameters<typeof checkpointText>[0]): boolean {
  const origin = parseOrigin(head.origin)
  return origin !== undefined && reportsOf(exported, origin.publicKey).some((report) => isNamed(report, head))
}

/**
 * Looks for the first epoch that fixes an entry, and for the head by which it does.
 *
 * @param until - the height of the last epoch to search
 * @throws {CodedError} E_JOURNAL_EMPTY
 */
export async function epochOf(
  chain: Chain,
  journal: Pick<Journal, 'store' | 'origin'>,
  index: number,
  until = chain.summary().height,
): Promise<FixedDocument> {
  const { store, origin } = journal
  const [bytes] = index < store.size ? await store.read(index) : []
  if (bytes === undefined)
    throw new CodedError('E_JOURNAL_EMPTY', `there is no entry ${index}: the journal has ${store.size}`)
  const { publicKey } = parseOrigin(origin)!
  const last = Math.min(until, chain.summary().height)
  const first = await firstAfter(chain, readEntry(bytes).t, last)
  for (let height = first; height <= Math.min(last, first + MAX_EPOCHS); height++) {
    for (const report of await reportsAt(chain, height, publicKey)) {
      const size = await sizeIn(journal, report, index)
      if (size !== undefined) return { index, size, height }
    }
  }
  return { index, size: null, height: null }
}

/** @returns the height of the first stored epoch at or after `time`, or `last + 1` if there is none */
async function firstAfter(chain: Chain, time: number, last: number): Promise<number> {
  let [low, high] = [1, last + 1]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    const found = await epochFrom(chain, middle)
    if (found === undefined) high = middle
    else if (Date.parse(found.time) < time) low = Math.max(middle, found.height) + 1
    else high = middle
  }
  // The search cannot find an epoch before the oldest stored one.
  return (await epochFrom(chain, low))?.height ?? last + 1
}

async function epochFrom(chain: Chain, from: number) {
  for await (const row of chain.epochs({ from, limit: 1 })) return row
  return undefined
}

/** @returns the journal's size at the head that the report names, if that head includes the entry */
async function sizeIn(
  { store, origin }: Pick<Journal, 'store' | 'origin'>,
  report: PhaseReport,
  index: number,
): Promise<number | undefined> {
  const newest = await store.indexAt(report.time + 1_000)
  const oldest = Math.max(index + 1, await store.indexAt(report.time - MAX_DELAY_MS), newest - MAX_HEADS)
  for (let size = newest; size >= oldest; size--)
    if (isNamed(report, { origin, size, root: await store.tree.root(size) })) return size
  return undefined
}
