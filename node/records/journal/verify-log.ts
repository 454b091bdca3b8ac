import { leafHash, TILE_WIDTH, TreeTail, wordOf, type Checkpoint } from '../../../consensus/tlog/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { entryCodec } from './entries.ts'
import { firstFault } from './first-fault.ts'
import { bundlesOf, hashesIn, isEqual, readHead, type ReadFile } from './log-files.ts'
import { keyOfOrigin, parseOrigin } from './origin.ts'

/** What is known of a whole journal after it was verified. */
export interface VerifiedLog {
  readonly origin: string
  readonly peerId: string
  readonly meshId: string
  readonly size: number
  /** The index of the first retained entry. Only hashes remain of earlier entries. */
  readonly first: number
  readonly from: string | null
  readonly to: string | null
  /** The journal's size at the older head. */
  readonly since: number | null
}

/** An older head of the same journal, with the files of its copy where there is one. */
export interface Older {
  readonly head: Checkpoint
  readonly read?: ReadFile
}

type Fail = (what: string, hint?: string) => never

/**
 * Checks each entry of a journal against the head that its node signed.
 *
 * @param name - the journal's name, for error messages
 * @throws {CodedError} E_JOURNAL_TAMPERED, naming the first entry that was changed
 */
export async function verifyLog(read: ReadFile, name: string, older?: Older): Promise<VerifiedLog> {
  const fail: Fail = (what, hint) => {
    throw new CodedError('E_JOURNAL_TAMPERED', `${name}: ${what}`, hint === undefined ? {} : { hint })
  }
  const head = (await readHead(read)) ?? fail('its checkpoint is not valid, or is truncated')
  requireSigned(head, 'the head', fail)
  if (older !== undefined) requireFollows(head, older.head, fail)
  const found = await readEntries(read, head, older?.head.size ?? 0)
  if (found === undefined || !isEqual(found.root, head.root)) return fail(await firstFault(read, head))
  if (older !== undefined && !isEqual(found.olderRoot, older.head.root)) return failRewritten(read, head, older, fail)
  if (found.backAt !== undefined)
    return fail(`time goes back at entry ${found.backAt}: it is older than the one before`)
  const { peerId, meshId } = parseOrigin(head.origin)!
  const { first, from, to } = found
  const since = older?.head.size ?? null
  return { origin: head.origin, peerId, meshId, size: head.size, first, from: isoOf(from), to: isoOf(to), since }
}

function isoOf(time: number | undefined): string | null {
  return time === undefined ? null : new Date(time).toISOString()
}

function requireSigned({ origin, note }: Checkpoint, what: string, fail: Fail): void {
  const key = keyOfOrigin(origin, 'plain') ?? fail(`the log ${origin} is not a Kairos journal`)
  const word = wordOf(note, key)
  if (word === undefined) fail(`${what} is not signed by the journal’s node`)
  if (word === false) fail(`${what} was changed: its signature is not valid`)
}

function requireFollows(head: Checkpoint, older: Checkpoint, fail: Fail): void {
  if (older.origin !== head.origin) fail(`the older head is of another journal: ${older.origin}`)
  requireSigned(older, 'the older head', fail)
  if (older.size > head.size)
    fail(`it had ${older.size} entries before and ends after ${head.size}: its tail was cut, or an old head is shown`)
}

async function failRewritten(read: ReadFile, head: Checkpoint, older: Older, fail: Fail): Promise<never> {
  const what =
    older.head.size === head.size
      ? `its node signed two histories of ${head.size} entries`
      : `it was rewritten: its first ${older.head.size} entries are not those that its node signed before`
  if (older.read === undefined)
    return fail(what, 'to find the changed entry, compare with a complete older copy: --since DIR')
  return fail(`${what}; ${await firstFault(read, head, { ...older, read: older.read })}`)
}

interface Found {
  readonly root: Uint8Array
  /** The root of the first `olderSize` entries. */
  readonly olderRoot: Uint8Array
  readonly first: number
  readonly from: number | undefined
  readonly to: number | undefined
  readonly backAt: number | undefined
}

/** @returns undefined if entries are missing */
async function readEntries(read: ReadFile, { size }: Checkpoint, olderSize: number): Promise<Found | undefined> {
  const tail = new TreeTail()
  let olderRoot = tail.root()
  let [first, from, to, backAt]: [number, number?, number?, number?] = [0]
  for await (const { index, width, entries } of bundlesOf(read, size)) {
    const isDropped = entries === undefined && first === index * TILE_WIDTH
    const leaves = isDropped ? await hashesIn(read, { level: 0, index, width }) : (entries || []).map(leafHash)
    if (leaves?.length !== width) return undefined
    if (isDropped) first += width
    if (olderSize > tail.size && olderSize <= tail.size + width) {
      const older = tail.copy()
      older.append(leaves.slice(0, olderSize - tail.size))
      olderRoot = older.root()
    }
    tail.append(leaves)
    for (const [at, bytes] of (entries || []).entries()) {
      const time: number | undefined = timeOf(bytes) ?? to
      if (time !== undefined && to !== undefined && time < to) backAt ??= index * TILE_WIDTH + at
      from ??= time
      to = time
    }
  }
  return { root: tail.root(), olderRoot, first, from, to, backAt }
}

/** @returns undefined for an entry that a later release wrote */
function timeOf(bytes: Uint8Array): number | undefined {
  try {
    return entryCodec.decode(bytes).t
  } catch {
    return undefined
  }
}
