import { CID } from 'multiformats/cid'
import { codeOf } from '../../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../../protocols/shared/keyed-lock.ts'
import { keyOf } from '../../../../../protocols/shared/key-of.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { isLeaf } from '../../../../files/content/index.ts'
import { isHeldBack } from '../../../../files/pins/index.ts'
import { countListsBefore, readVersion } from '../format/index.ts'
import { folders } from './commands.ts'
import { getterOf } from './commits.ts'
import { deltasOf, linksBelow, type Get } from './deltas.ts'
import { findStart, foldersOpenTo, isGuest, rootsFrom, type Start } from './guests.ts'
import { rootsOf, standsAlone, subjectOf, tipsOf } from './records.ts'

const UNUSED_MS = 600_000

interface Index {
  /** The number of the newest root that the index covers. */
  last: number
  multihashes: Set<string>
  walked: Set<string>
}

/** `lists` is the number of access lists before the guest's invitation, as of the version `head`. */
interface Invitation {
  head?: string
  lists?: number
  start?: Start | undefined
}

/** Knows which blocks of its folders a device may fetch, if it may fetch nothing else. */
export class SharedBlocks {
  readonly #node: NodeContext
  readonly #stopped: AbortSignal
  readonly #cached = new Map<string, { value: object; timer: NodeJS.Timeout }>()
  readonly #lock = new KeyedLock()

  constructor(node: NodeContext, stopped: AbortSignal) {
    this.#node = node
    this.#stopped = stopped
  }

  async isSharedWith(peerId: string, cid: CID): Promise<boolean> {
    // A folder whose blocks are lost must not hold up the others.
    const answers = foldersOpenTo(this.#node, peerId).map(
      async ({ id }) => (await this.blocksOf(id, await this.startOf(id, peerId)))(cid) || Promise.reject(),
    )
    return Promise.any(answers).catch(() => false)
  }

  async isHostedBy(cell: string, cid: CID): Promise<boolean> {
    const { tree } = this.#node.cellState!
    const hosted = folders
      .entries(tree)
      .filter(([id, { hosts }]) => hosts.some(({ host }) => host === cell) && !isHeldBack(tree, subjectOf(id), cell))
    const answers = hosted.map(async ([id]) => (await this.blocksOf(id))(cid) || Promise.reject())
    return Promise.any(answers).catch(() => false)
  }

  /** @returns undefined for a node that sees the whole history */
  async startOf(id: string, peerId: string): Promise<Start | undefined> {
    if (!isGuest(this.#node, id, peerId)) return undefined
    return this.#update(`${id}/${peerId}`, {} as Invitation, async (known, signal) => {
      const { tree } = this.#node.cellState!
      const head = folders.get(tree, id)!.version
      if (known.head === head) return known.start
      const get = getterOf(this.#node, id, signal)
      const lists = countListsBefore((await readVersion(get, head, id)).access, peerId)
      if (known.lists !== lists) known.start = await findStart(rootsOf(tree, id), lists, get)
      return Object.assign(known, { head, lists }).start
    })
  }

  /** Returns a test for whether a block belongs to a version of a folder, from `start` on. */
  blocksOf(id: string, start?: Start): Promise<(cid: CID) => boolean> {
    const empty: Index = { last: 0, multihashes: new Set(), walked: new Set() }
    return this.#update(`${id}/${start?.version ?? ''}`, empty, async (index, signal) => {
      await this.#extend(index, id, start, signal)
      return ({ multihash }) => index.multihashes.has(keyOf(multihash.bytes))
    })
  }

  #update<T extends object, R>(
    key: string,
    empty: T,
    change: (value: T, signal: AbortSignal) => Promise<R>,
  ): Promise<R> {
    return this.#lock.run(key, this.#stopped, (signal) => {
      const entry = this.#cached.get(key) ?? {
        value: empty,
        timer: setTimeout(() => this.#cached.delete(key), UNUSED_MS).unref(),
      }
      this.#cached.set(key, entry)
      entry.timer.refresh()
      return change(entry.value as T, signal)
    })
  }

  async #extend(index: Index, id: string, start: Start | undefined, signal: AbortSignal): Promise<void> {
    const { tree } = this.#node.cellState!
    const folder = folders.get(tree, id)
    if (folder === undefined || folder.last === index.last) return
    const [get, tips] = [getterOf(this.#node, id, signal), tipsOf(rootsFrom(rootsOf(tree, id), start))]
    // Every other checkpoint consists of blocks that the roots before it list.
    const roots = tips.filter(({ chain }, at) => chain !== null || standsAlone(tips, at))
    const shared = start !== undefined && roots[0]?.chain === start.root ? roots.shift() : undefined
    await addBelow(
      index,
      roots.map(({ cid }) => cid),
      get,
    )
    if (shared !== undefined) await addAfter(index, shared.cid, start!.version, get)
    // A delta lists only what is new, so the first version is read whole. The head serves if that has lost a block.
    if (shared !== undefined && index.last === 0)
      await addBelow(index, [start!.version], get).catch((error: unknown) => {
        if (codeOf(error) !== 'E_CONTENT_NOT_FOUND') throw error
        return addBelow(index, [folder.version], get)
      })
    index.last = folder.last
  }
}

async function addBelow(index: Index, roots: readonly string[], get: Get): Promise<void> {
  const walked = new Set<string>()
  for (let level: CID[] = roots.map((cid) => CID.parse(cid)); level.length > 0;) {
    for (const { multihash } of level) index.multihashes.add(keyOf(multihash.bytes))
    const inner = level.filter(
      (cid) => !isLeaf(cid) && !index.walked.has(keyOf(cid.bytes)) && !walked.has(keyOf(cid.bytes)),
    )
    for (const cid of inner) walked.add(keyOf(cid.bytes))
    level = [...(await linksBelow(inner, get)).values()]
  }
  for (const key of walked) index.walked.add(key)
}

/** Adds what a chain lists after one of its versions. */
async function addAfter(index: Index, tip: string, version: string, get: Get): Promise<void> {
  const [walked, listed] = [[] as string[], [] as CID[][]]
  for await (const delta of deltasOf(tip, get)) {
    const key = keyOf(delta.cid.bytes)
    if (delta.version === version || index.walked.has(key)) {
      for (const { multihash } of listed.flat()) index.multihashes.add(keyOf(multihash.bytes))
      return walked.forEach((one) => index.walked.add(one))
    }
    walked.push(key)
    listed.push(delta.blocks)
  }
}
