import { hash } from 'node:crypto'
import { openBlock } from '../../consensus/chain/index.ts'
import { decodeExport } from '../../consensus/light/file.ts'
import { checkpointText } from '../../consensus/tlog/index.ts'
import { isReport, readReport, type PhaseReport } from '../../protocols/phase/index.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { MeshOperations } from '../chain/index.ts'
import { readEntry } from './entries.ts'
import type { Journal } from './journal.ts'
import { parseOrigin } from './origin.ts'
import type { FixedDocument } from './schemas.ts'

/** Epochs after an entry that are looked into: the second one mostly has a report that was made after it. */
const MAX_EPOCHS = 32
/** Between the time of a report and that of the newest entry on the disk then. */
const MAX_DELAY_MS = 10_000
/** Heads that are compared with that of one report. */
const MAX_HEADS = 4_096

type Chain = Pick<MeshOperations, 'summary' | 'epochs' | 'exportEpoch'>

/** What a phase report says of a head: the hash of its text, as the end of a CID. */
function isNamed({ heads }: PhaseReport, head: Parameters<typeof checkpointText>[0]): boolean {
  const digest = hash('sha256', checkpointText(head), 'buffer')
  return heads.some((cid) => Buffer.compare(cid.subarray(-digest.byteLength), digest) === 0)
}

/** The reports of a node in an exported epoch. */
function reportsOf(exported: Uint8Array, publicKey: Uint8Array): PhaseReport[] {
  const block = openBlock(decodeExport(exported).epoch)
  if (typeof block === 'string') return []
  return block.reports
    .map((bytes) => readReport(bytes, block.header.mesh))
    .filter(isReport)
    .filter(({ author }) => Buffer.compare(author, publicKey) === 0)
}

/** Whether a report in an epoch names this head of a journal: then its entries were there before the epoch was. */
export function isFixedBy(exported: Uint8Array, head: Parameters<typeof checkpointText>[0]): boolean {
  const origin = parseOrigin(head.origin)
  return origin !== undefined && reportsOf(exported, origin.publicKey).some((report) => isNamed(report, head))
}

/**
 * Looks for the first epoch that fixes an entry, and for the head by which it does.
 *
 * @param until - height of the last one that is looked into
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
    // Only the epoch itself: its way from the genesis is for who verifies it.
    for (const report of reportsOf(await chain.exportEpoch(height, height), publicKey)) {
      const size = await sizeIn(journal, report, index)
      if (size !== undefined) return { index, size, height }
    }
  }
  return { index, size: null, height: null }
}

/** @returns the height of the first epoch that is kept here and not before this time; after the last where none is */
async function firstAfter(chain: Chain, time: number, last: number): Promise<number> {
  let [low, high] = [1, last + 1]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    const found = await epochFrom(chain, middle)
    if (found === undefined) high = middle
    else if (Date.parse(found.time) < time) low = Math.max(middle, found.height) + 1
    else high = middle
  }
  // Before the oldest one that is kept there is none to be found.
  return (await epochFrom(chain, low))?.height ?? last + 1
}

async function epochFrom(chain: Chain, from: number) {
  for await (const row of chain.epochs({ from, limit: 1 })) return row
  return undefined
}

/** @returns how long the journal was at the head that a report names, where it had the entry then */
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
