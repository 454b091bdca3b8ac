import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { MAX_STEP_LINKS } from './constants.ts'
import { markShared, release, releaseReads } from './index-transactions.ts'
import type { Ledger } from './ledger.ts'
import { isLeaf, linksOf } from './links.ts'
import { pagesOfKeys } from './pages.ts'
import { makePart, partReads, releaseReferences, type NewPart, type OwnLeaves } from './parts.ts'
import * as rows from './records.ts'
import type { PinStore } from './types.ts'

export interface FoldInit {
  sublevel: Sublevel
  ledger: Ledger
  store: Pick<PinStore, 'get'>
  signal: AbortSignal
}

/** What a walk has learnt, so that a fold need not read it again. Both may be incomplete. */
export interface Walked {
  /** The blocks that have no links, although their codec allows some. */
  linkless: Set<string>
  leaves: OwnLeaves
}

/**
 * Turns the rows of a whole pin into parts, from the leaves upwards, so that later pins can borrow them. The pin is whole
 * after each step, and stays as it is if one of its blocks cannot be read. The caller must hold the pin's turn.
 */
export async function fold(root: CID, { linkless, leaves }: Walked, init: FoldInit): Promise<void> {
  const rootKey = rows.referencesKey(root.bytes, 'part', rows.asV1(root).bytes)
  if (!(await init.sublevel.has(rootKey))) {
    for await (const parts of newParts(root, linkless, init))
      await init.ledger.run(
        async (tx) => {
          await markShared(tx, root.bytes)
          for (const part of parts) await makePart(tx, root.bytes, part, leaves)
        },
        parts.flatMap((part) => partReads(root.bytes, part, leaves)),
      )
    if (!(await init.sublevel.has(rootKey))) return
  }
  // What is left are references to blocks that a part of another pin, or an earlier fold, has too.
  await dropMembers(root.bytes, init)
  await dropReferences(root.bytes, init, rootKey)
}

/** Yields groups of a pin's own blocks that have links, each block after those below it, and without its borrowed links. */
async function* newParts(root: CID, linkless: ReadonlySet<string>, init: FoldInit): AsyncGenerator<NewPart[]> {
  const isPart = new Map<string, boolean>()
  const path: (NewPart & { left: CID[] })[] = []
  const enter = async (cid: CID): Promise<boolean> => {
    const bytes = await readUpTo(init.store.get(cid)).catch(() => undefined)
    if (bytes === undefined) return false
    const links = linksOf(cid, bytes)
    isPart.set(keyOf(cid.bytes), links.length > 0)
    if (links.length === 0) return true
    const row = await init.sublevel.get(rows.referencesKey(root.bytes, 'links', cid.bytes))
    const borrowed = new Set(rows.decodeReferences(row).map((reference) => keyOf(rows.cidBytesOf(reference))))
    path.push({ cid, links: [], left: row ? links.filter((link) => !borrowed.has(keyOf(link.bytes))) : links })
    return true
  }
  let [group, links] = [[] as NewPart[], 0]
  if (!(await enter(rows.asV1(root)))) return
  for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
    init.signal.throwIfAborted()
    const cid = top.left.at(-1)
    if (cid === undefined) {
      group.push(path.pop()!)
      links += top.links.length + 1
      if (links < MAX_STEP_LINKS && path.length > 0) continue
      yield group
      ;[group, links] = [[], 0]
      continue
    }
    const known = isLeaf(cid) || linkless.has(keyOf(cid.bytes)) ? false : isPart.get(keyOf(cid.bytes))
    if (known !== undefined) top.links.push({ cid: top.left.pop()!, isPart: known })
    else if (!(await enter(cid))) return
  }
}

/** Ends a pin's references to single blocks. @param kept - the multihash of one that stays */
export async function dropMembers(root: Uint8Array, init: FoldInit, kept?: Uint8Array): Promise<void> {
  for await (const keys of pagesOfKeys(init.sublevel, rows.membersOf(root), init.signal)) {
    const going = keys.map((key) => rows.keyEnd(key, root)).filter((hash) => !kept || Buffer.compare(hash, kept) !== 0)
    await init.ledger.run((tx) => release(tx, root, going), releaseReads(root, going))
  }
}

/** Ends a pin's references to parts and borrowed leaves. @param kept - the key of a row that stays */
export async function dropReferences(root: Uint8Array, init: FoldInit, kept?: Uint8Array): Promise<void> {
  for await (const keys of pagesOfKeys(init.sublevel, rows.referencesOf(root), init.signal)) {
    for (let left = keys.filter((key) => !kept || Buffer.compare(key, kept) !== 0); left.length > 0;) {
      init.signal.throwIfAborted()
      const areGone = await Promise.all(left.map((key) => init.ledger.run((tx) => releaseReferences(tx, key))))
      left = left.filter((_, at) => !areGone[at])
    }
  }
}

export async function dropWanted(root: Uint8Array, init: FoldInit): Promise<void> {
  for await (const keys of pagesOfKeys(init.sublevel, rows.wantedOf(root), init.signal))
    await init.ledger.run(async (tx) => keys.forEach((key) => tx.del(key)))
}
