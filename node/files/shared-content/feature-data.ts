/**
 * A block that only features keep, such as kept readings or the result of a job, is for readers that have the right of one
 * of those features. A block that an ordinary pin has too is ordinary content.
 *
 * One index covers the pins of such features. A second one covers the ordinary pins, and is built only when somebody asks
 * for a guarded block without its right.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { pinOf, type AgreedPin, type Tree } from '../../../consensus/cell-state/index.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { memberId } from '../../../protocols/shared/peer-id.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork, type Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand, mayAccess } from '../../base/http/rights.ts'
import { isOfCell } from '../../mesh/membership/index.ts'
import { followedLinks, isInline, isLeaf, traverse, type DataGuard, type GetBlock } from '../content/index.ts'
import {
  claimedIn,
  claimedPinOf,
  CODECS,
  guardsOf,
  hasMoreRights,
  isOrdinary,
  mayPass,
  ownerOf,
  pinCidOf,
  rightToRead,
} from '../pins/index.ts'
import { AskedGuards } from './asked-guards.ts'
import { GUARDED_ROOTS, lastGuardsOf, listGuardedRoots } from './guarded-roots.ts'
import { PinScopes, type PinScopesInit } from './pin-scopes.ts'
import { markUnchecked } from './unchecked.ts'

/** So few bytes follow from their hash. Empty files, empty directories and exit codes are among them. */
const GUESSABLE_BYTES = 4
const MAX_SENT = 16_384
const MAX_TOLD_GUARDS = 16
const FETCH_MS = 5000
const [RETRY_MS, MAX_RETRY_MS] = [1000, 600_000]
const UNREAD = new Uint8Array()

/** A caller, or a member that asks for blocks. */
type Reader = Caller & { peerId?: string; claimant?: string }
type Below = Parameters<DataGuard['requireBelow']>[1]
/** A guard, and the pin that has it if that is known. */
type Guard = { by: string; root?: string }

const peerIdOf = ({ peerId, peer, subject }: Reader): string | undefined =>
  subject === undefined ? (peerId ?? peer?.peerId) : undefined
const sentKey = (reader: Reader, cid: CID): string => `${peerIdOf(reader) ?? reader.name} ${keyOf(cid.multihash.bytes)}`
/** The bytes of an added file may also be a block with links, so the codec counts. */
const addedKey = (reader: Reader, cid: CID): string => `${cid.code} ${sentKey(reader, cid)}`

export class FeatureData {
  readonly #node: NodeContext
  readonly #asked: AskedGuards
  readonly #sent = new BoundedMap<string, true>(MAX_SENT)
  readonly #added = new BoundedMap<string, true>(MAX_SENT)
  #guarded: Promise<PinScopes> | undefined
  #ordinary: Promise<PinScopes> | undefined
  #hasSeenGuards = false
  /** The last search for the blocks that the index lacks, with their number and the connections at that time. */
  #search = { state: '', round: 0, repeatAt: 0 }
  #silentUntil = 0

  constructor(node: NodeContext) {
    this.#node = node
    this.#asked = new AskedGuards(node)
  }

  async stop(): Promise<void> {
    for (const scopes of await this.#opened()) await scopes.stop()
  }

  async rescan(): Promise<void> {
    for (const scopes of await this.#opened()) scopes.rescan()
  }

  /** A light node that cannot ask its cell refuses, because it cannot know. */
  mayRead(reader: Reader, cid: CID): Promise<boolean> {
    return this.#closedBy(reader, cid).then(
      (guard) => guard === undefined,
      () => false,
    )
  }

  /** @throws {CodedError} E_FORBIDDEN, which names the missing right */
  async requireBlock(reader: Reader, cid: CID, signal: AbortSignal): Promise<void> {
    const by = await this.#closedBy(reader, cid)
    if (by === undefined) return
    const peerId = peerIdOf(reader)
    if (peerId !== undefined && (await this.#node.content.isHeldBy(peerId, cid, signal))) return
    const { actions, resource } = rightToRead(by)
    demand(reader, actions[0]!, resource, `${cid} belongs to ${ownerOf(by).what}, so reading it needs ${actions[0]}`)
  }

  /**
   * Checks the blocks that the cell or the reader can supply now. If one with links is missing, the root is marked.
   *
   * @param options.isWhole - the reader says that it has added the content, so no block with links may be missing
   * @param options.isNeeded - the node is about to read all of it for the reader, so missing blocks are searched for
   */
  async requireBelow(reader: Reader, root: CID, { isWhole, isNeeded }: Below, signal: AbortSignal): Promise<void> {
    if (!(await this.#mayWithhold(reader))) return
    const [fetch, seen] = [
      isNeeded ? this.#node.content.fetching() : this.#fromCell(peerIdOf(reader)),
      new Set<string>(),
    ]
    const mayLack = !isNeeded && (!isWhole || mayAccess(reader, 'pin.write', ALL_RESOURCES))
    let isChecked = true
    const get: GetBlock = async (cid, ended) => {
      await this.requireBlock(reader, cid, ended)
      if (isLeaf(cid)) return UNREAD
      return fetch(cid, ended).catch((error: unknown) => {
        if (!mayLack || codeOf(error) !== 'E_CONTENT_NOT_FOUND') throw error
        isChecked = false
        return UNREAD
      })
    }
    const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
      const links = bytes === UNREAD ? [] : linksOrNone(cid, bytes)
      const unseen = links.filter((link) => seen.size < seen.add(keyOf(link.bytes)).size)
      return { output: [], children: unseen.map((link) => ({ cid: link, context: undefined })) }
    }
    await traverse({ cid: root, context: undefined }, { get, visit, signal }).next()
    // The claim of a light node with `pin.own` opens nothing anyway.
    if (!isChecked && reader.claimant === undefined) await markUnchecked(this.#node, pinCidOf(root), signal)
  }

  async noteSent(reader: Reader, cid: CID, { isAlone = false } = {}): Promise<void> {
    if (!isAlone) this.#added.set(addedKey(reader, cid), true)
    if (!(await this.mayRead(reader, cid))) this.#sent.set(sentKey(reader, cid), true)
  }

  /** Whether a reader has lately added this root from bytes, or is a member that has it. */
  async isOwn(reader: Reader, root: CID, signal: AbortSignal): Promise<boolean> {
    const peerId = peerIdOf(reader)
    if (this.#added.has(addedKey(reader, root))) return true
    return peerId !== undefined && this.#node.content.isHeldBy(peerId, root, signal)
  }

  /** Answers a light node. A node that may not read a block learns nothing about it. */
  async answer(blocks: readonly CID[], asker: Reader): Promise<string[][]> {
    if (this.#node.cellState === undefined) throw new CodedError('E_NOT_IN_ROLE', 'only a full node knows the pins')
    const guardsFor = async (cid: CID): Promise<string[]> => {
      const guards = (await this.#guardsOn(cid)).filter(({ by }) => mayPass(asker, by, peerIdOf(asker)))
      if (guards.length === 0 || (await this.#isOrdinary(cid))) return []
      return [...new Set(guards.map(({ by }) => by))].slice(0, MAX_TOLD_GUARDS)
    }
    return Promise.all(blocks.map(guardsFor))
  }

  /** Returns a guard that keeps a reader from a block, or undefined if the reader may have the block. */
  async #closedBy(reader: Reader, cid: CID): Promise<string | undefined> {
    if (isInline(cid)) return undefined
    const isLight = this.#node.cellState === undefined
    const guards = isLight ? await this.#guardsOnLight(reader, cid) : await this.#guardsOn(cid)
    const passes = ({ by, root }: Guard): boolean =>
      mayPass(reader, by, peerIdOf(reader)) || (root !== undefined && reader.owns?.('content.read', root) === true)
    if (guards.length === 0 || guards.some(passes) || this.#sent.has(sentKey(reader, cid))) return undefined
    return !isLight && (await this.#isOrdinary(cid)) ? undefined : guards[0]!.by
  }

  /** A light node gets only the blocks that it may read itself, so it has nothing to keep from a reader with its rights. */
  async #mayWithhold(reader: Reader): Promise<boolean> {
    if (this.#node.cellState === undefined) return hasMoreRights(this.#node.membership.self.allow, reader)
    await this.#currentGuarded()
    return this.#hasSeenGuards
  }

  async #currentGuarded(): Promise<PinScopes> {
    const scopes = await (this.#guarded ??= this.#openGuarded())
    await scopes.catchUp()
    if (scopes.index.missingCount > 0 && this.#beginSearch(scopes.index.missingCount)) scopes.index.retryMissing()
    await scopes.catchUp()
    return scopes
  }

  /** A holder that returns is asked before anything is read from it. While nothing changes, the searches become rarer. */
  #beginSearch(missing: number): boolean {
    const { libp2p } = this.#node.network
    const connections = this.#fullPeers().flatMap((peer) => libp2p.getConnections(peer).map(({ id }) => id))
    const [last, now, state] = [this.#search, performance.now(), `${missing} ${connections.join()}`]
    if (state === last.state && now < last.repeatAt) return false
    const round = state === last.state ? last.round + 1 : 0
    this.#search = { state, round, repeatAt: now + backoffMs(round, RETRY_MS, MAX_RETRY_MS) }
    return true
  }

  /** Readers wait for the index, so after a timeout it goes on with the stored blocks, and a later search finds the rest. */
  async #readLinked(cid: CID): Promise<Uint8Array | undefined> {
    if (performance.now() < this.#silentUntil) return this.#node.content.stored(cid, 'checksum')
    const signal = AbortSignal.timeout(FETCH_MS)
    try {
      return await this.#fromCell()(cid, signal)
    } finally {
      if (signal.aborted) this.#silentUntil = performance.now() + FETCH_MS
    }
  }

  /** A light node has pins of its own too, such as a kept session of practice. */
  async #guardsOnLight(reader: Reader, cid: CID): Promise<Guard[]> {
    const { content, pins, api } = this.#node
    const own =
      (await content.local.get(cid)) &&
      (await pins?.operations.get(`${cid}`, ownWork(api.stopping)).catch(() => undefined))
    const asked = (await this.#mayWithhold(reader)) ? await this.#asked.of(cid) : []
    return [...(own ? guardsOf(claimedPinOf(own)) : []), ...asked].map((by) => ({ by }))
  }

  async #guardsOn(cid: CID): Promise<Guard[]> {
    const scopes = await this.#currentGuarded()
    if (!this.#hasSeenGuards) return []
    const above = scopes.index.isLinked(cid) ? await Array.fromAsync(scopes.index.scopesOf(cid)) : []
    const { tree } = this.#node.cellState!
    return [...cidsOf(cid), ...above].flatMap((root) => {
      const pin = pinOf(tree, root)
      const guards = pin === undefined ? [] : guardsOf(claimedIn(tree, pin))
      return (guards.length > 0 ? guards : lastGuardsOf(this.#node.store(GUARDED_ROOTS), root)).map((by) => ({
        by,
        root,
      }))
    })
  }

  async #isOrdinary(cid: CID): Promise<boolean> {
    const { cellState, content } = this.#node
    const opens = (root: string): boolean => isOrdinary(cellState!.tree, pinOf(cellState!.tree, root))
    if (cidsOf(cid).some(opens)) return true
    if (((await content.sizeOf(cid)) ?? Infinity) <= GUESSABLE_BYTES) return true
    const scopes = await (this.#ordinary ??= this.#open('ordinary-blocks', isOrdinary))
    return (await scopes.find(cid, opens)) !== undefined
  }

  /** A token's call fetches with the rights of this node, so the links of the pins that others hold count too. */
  #openGuarded(): Promise<PinScopes> {
    const { content } = this.#node
    const isGuarded = (tree: Tree, pin: AgreedPin): boolean =>
      guardsOf(claimedIn(tree, pin)).length > 0 && (this.#hasSeenGuards = true)
    const roots = this.#node.store(GUARDED_ROOTS)
    const list = async (): Promise<string[]> => {
      const all = await listGuardedRoots(roots)
      this.#hasSeenGuards ||= all.length > 0
      return all
    }
    return this.#open('guarded-blocks', isGuarded, {
      content: { has: (cid) => content.has(cid), stored: (cid) => this.#readLinked(cid) },
      kept: { list, has: (root) => lastGuardsOf(roots, root).length > 0 && (this.#hasSeenGuards = true) },
    })
  }

  async #open(
    store: string,
    isIndexed: (tree: Tree, pin: AgreedPin) => boolean,
    further: Pick<PinScopesInit, 'content' | 'kept'> = {},
  ): Promise<PinScopes> {
    const scopesOf = (tree: Tree, pin: AgreedPin) =>
      isIndexed(tree, pin) && pin.mode === 'recursive' && !isLeaf(CID.parse(pin.cid)) ? [{ isDirect: false }] : []
    const scopes = new PinScopes(this.#node, { store, scopesOf, ...further })
    await scopes.start()
    return scopes
  }

  async #opened(): Promise<PinScopes[]> {
    const opened = await Promise.allSettled([this.#guarded, this.#ordinary])
    return opened.flatMap((one) => (one.status === 'fulfilled' && one.value) || [])
  }

  /** Reads from the store, or else from the connected full nodes of the cell and from one further member. */
  #fromCell(peerId?: string): GetBlock {
    const holders = peerId ? [memberId(peerId), ...this.#fullPeers()] : this.#fullPeers()
    return this.#node.content.fetching({ holders, isReadOnly: true, maySearch: () => false })
  }

  #fullPeers(): PeerId[] {
    const { membership, network } = this.#node
    return network.libp2p.getPeers().filter((peer) => isOfCell(membership, peer, ['full']))
  }
}

/** Returns the CIDs under which a pin can have this block as its root. */
function cidsOf({ code, multihash }: CID): string[] {
  return [...new Set([code, ...CODECS])].map((one) => `${CID.createV1(one, multihash)}`)
}

/** The pin of such a block fails by itself, and says why. */
function linksOrNone(cid: CID, bytes: Uint8Array): readonly CID[] {
  try {
    return followedLinks(cid, bytes)
  } catch {
    return []
  }
}
