/**
 * The texts of memories follow their journals to the full nodes and witnesses of the cell, and go when the cell forgets them.
 *
 * - A node stores only a text whose hash stands in a journal that it keeps, so texts cannot outgrow the journals.
 * - A full node learns from the agreed state what is forgotten. It tells its witnesses, and the writers of other roles.
 */
import type { PeerId } from '@libp2p/interface'
import { CodedError, codeOf, isCase, messageOf } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import type { Database } from '../../../base/storage/database.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { showsEarlier } from '../../../mesh/cell/index.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'
import { readsEntries, refuseStranger } from '../head-answer.ts'
import type { Remark } from '../memory.ts'
import { listNamedRemarks } from '../past/snapshots.ts'
import { forgetRemarks, MAX_REMARKS, readRemarks } from '../peer-routes.ts'
import type { ReadableJournal } from '../remote.ts'
import { forgotten, memoryForget } from './commands.ts'
import { hashOf, memoryKeyOf, writerIn, type KeptRemark, type SaltedRemark } from './format.ts'
import { RemarkStore } from './store.ts'

/** A peer that lacks a wanted text is asked again after this time, or when a journal names a further one. */
const RETRY_MS = 60_000
/** The place up to which a journal has been searched is not worth a write for fewer entries. */
const NOTED_ENTRIES = 4096
const ASKED_FOR_READER = 3
/** The roles that keep the texts of their whole cell. */
const KEEPERS = ['full', 'witness'] as const

/** What is known of a memory's text: the text, that it is forgotten, or nothing. */
export type Found = SaltedRemark | 'forgotten' | undefined
type Journal = { origin: string; store: ReadableJournal }

export function serveRemarks({ membership }: NodeContext, remarks: () => Remarks): Handler[] {
  return [
    servePeer(readRemarks, ({ params: { keys } }, peer) => {
      if (!readsEntries(membership.self, peer)) throw refuseStranger()
      return remarks().answer(keys)
    }),
    servePeer(forgetRemarks, async ({ params: { keys } }) => {
      const { peerId, role } = membership.self
      if (role === 'full' || (role !== 'witness' && keys.some((key) => writerIn(key) !== peerId)))
        throw new CodedError(
          'E_JOURNAL_STRANGER',
          'a node is told to erase only the memories that it keeps, and a full node none',
        )
      await remarks().store.forget(keys)
      return null
    }),
  ]
}

export class Remarks {
  readonly store: RemarkStore
  readonly #node: NodeContext
  readonly #stopped: AbortSignal
  readonly #turns = new KeyedLock()
  readonly #searched = new Map<string, { size: number; noted: number }>()
  readonly #askedAt = new Map<string, number>()
  /** The nodes that have erased all that is forgotten of them. */
  readonly #told = new Set<string>()
  readonly #writing = new Set<Promise<unknown>>()

  constructor(node: NodeContext, database: Database, stopped: AbortSignal) {
    this.#node = node
    this.store = new RemarkStore(database)
    this.#stopped = stopped
  }

  start(): void {
    const { cellState } = this.#node
    const start = forgotten.keyOf('')
    const erase = (keys: readonly string[]): void => this.#inBackground('', () => this.erase(keys))
    const eraseAll = (): void => erase(cellState ? [...forgotten.keys(cellState.tree)] : [])
    const onChange = (changed: readonly string[]): void => {
      const keys = changed.flatMap((key) => (key.startsWith(start) ? key.slice(start.length) : []))
      if (keys.length > 0) erase(keys)
    }
    const unsubscribe = cellState?.subscribe(onChange, eraseAll)
    this.#stopped.addEventListener('abort', () => unsubscribe?.())
    // A node that returns may have been restored from a backup.
    const onGone = ({ detail }: CustomEvent<PeerId>): unknown => this.#told.delete(`${detail}`)
    this.#node.network.libp2p.addEventListener('peer:disconnect', onGone, { signal: this.#stopped })
    eraseAll()
  }

  stop(): Promise<void> {
    return this.#turns.idle()
  }

  /** Erases texts here, and on their writers and the witnesses, where those are connected. */
  async erase(keys: readonly string[]): Promise<void> {
    await this.store.forget(keys)
    this.#told.clear()
    for (const writer of new Set([...keys.map(writerIn), ...this.#listConnected('witness')])) {
      if (this.#isConnected(writer)) this.#inBackground(writer, () => this.tell(writer))
    }
  }

  /** Has a node without the agreed state erase those of its texts that the cell has forgotten. */
  async tell(writer: string): Promise<void> {
    const { cellState, membership } = this.#node
    const role = membership.member(writer)?.role ?? 'full'
    if (this.#told.has(writer) || cellState === undefined || role === 'full') return
    const { tree } = cellState
    const all = [...forgotten.keys(tree, role === 'witness' ? '' : `${writer}/`)]
    for (let at = 0; at < all.length; at += MAX_REMARKS)
      await callNode(
        this.#node,
        writer,
        forgetRemarks,
        { keys: all.slice(at, at + MAX_REMARKS) },
        { signal: this.#stopped },
      )
    if (forgotten.use(tree).keys === forgotten.use(cellState.tree).keys) this.#told.add(writer)
  }

  /** A full node of 0.9.0 copies a text only within its entry, so a text beside the journal could be lost with this node. */
  async hasEarlierKeeper(): Promise<boolean> {
    const { cellState, network } = this.#node
    const heads = [undefined, ...this.#listConnected('full').map((peer) => network.status(peer)?.heads)]
    if (cellState === undefined) return heads.some((one) => showsEarlier(one, memoryForget.since))
    return cellState.requireKnown(memoryForget.type).then(
      () => false,
      (error: unknown) => isCase(error, 'earlier-release'),
    )
  }

  /** Stores the text of a new memory of this node. A peer that has copied the entry meanwhile waits for the text. */
  async keep<T extends { index: number; time: string }>(remark: SaltedRemark, entry: Promise<T>): Promise<T> {
    const writing = entry.then(async (written) => {
      await this.store.put([
        [memoryKeyOf(this.#node.membership.self.peerId, Date.parse(written.time), written.index), remark],
      ])
      return written
    })
    this.#writing.add(writing)
    return writing.finally(() => this.#writing.delete(writing))
  }

  /** Call this whenever the copy of a peer's journal has been brought up to date. */
  follow(peer: PeerId, journal: Journal): void {
    if (this.#turns.isBusy(`${peer}`)) return
    this.#inBackground(`${peer}`, async () => {
      await this.notice(journal)
      await this.tell(`${peer}`)
      if (performance.now() - (this.#askedAt.get(`${peer}`) ?? -Infinity) > RETRY_MS) await this.fetchFrom(peer)
    })
  }

  /** Notes the texts that the new entries of a journal name. @param isPart - it is a stretch, which does not grow */
  async notice({ origin, store }: Journal, isPart = false): Promise<void> {
    const noted = isPart ? 0 : (this.#searched.get(origin)?.noted ?? (await this.store.searchedTo(origin)))
    const [from, { size }] = [isPart ? 0 : (this.#searched.get(origin)?.size ?? noted), store]
    const wanted = await listNamedRemarks({ origin, store }, [Math.min(from, size), size], this.#stopped)
    await this.store.want(wanted)
    if (wanted.length > 0) this.#askedAt.clear()
    if (isPart) return
    const isDue = wanted.length > 0 || size - noted >= NOTED_ENTRIES
    if (isDue) await this.store.noteSearched(origin, size)
    this.#searched.set(origin, { size, noted: isDue ? size : noted })
  }

  /** Copies the missing texts that a peer has. Only a full node or a witness has those of others. */
  async fetchFrom(peer: PeerId): Promise<void> {
    this.#askedAt.set(`${peer}`, performance.now())
    const isKeeper = isOfCell(this.#node.membership, peer, [...KEEPERS])
    const wanted = await Array.fromAsync(this.store.wanted(isKeeper ? '' : `${peer}/`))
    for (let at = 0; at < wanted.length; at += MAX_REMARKS) {
      const some = wanted.slice(at, at + MAX_REMARKS)
      const found = await this.#ask(`${peer}`, some, this.#stopped)
      await this.store.put(
        found.flatMap((one, place): KeptRemark[] => (typeof one === 'object' ? [[some[place]![0], one]] : [])),
      )
    }
  }

  /** Finds texts here, and else at the full nodes, the witnesses and their writer. What peers give is not stored. */
  async find(memories: readonly (readonly [key: string, remark: Remark])[], signal: AbortSignal): Promise<Found[]> {
    const { cellState, membership } = this.#node
    const found = memories.map(([key, { hash }]) => this.#own(key, hash))
    for (const [writer, places] of Map.groupBy(memories.keys(), (at) => writerIn(memories[at]![0]))) {
      // Without the agreed state, a node cannot know which memories of others are forgotten.
      const isOpen = (at: number): boolean =>
        found[at] === undefined &&
        (memories[at]![1].hash !== undefined || (!cellState && writer !== membership.self.peerId))
      const keepers = KEEPERS.flatMap((role) => this.#listConnected(role).slice(0, ASKED_FOR_READER))
      const peers = [...keepers, ...(this.#isConnected(writer) ? [writer] : [])]
      for (const peer of new Set(peers))
        for (const open = places.filter(isOpen); open.length > 0;) {
          const some = open.splice(0, MAX_REMARKS)
          const asked = some.map((at) => [memories[at]![0], memories[at]![1].hash] as const)
          const answers = await this.#ask(peer, asked, signal).catch(() => signal.throwIfAborted())
          if (answers === undefined) break
          for (const [place, at] of some.entries()) found[at] = answers[place]
        }
    }
    return found
  }

  async answer(keys: readonly string[]): Promise<(SaltedRemark | 'forgotten' | null)[]> {
    await Promise.allSettled(this.#writing)
    return keys.map((key) => (this.isForgotten(key) ? 'forgotten' : (this.store.get(key) ?? null)))
  }

  #own(key: string, hash: string | undefined): Found {
    if (this.isForgotten(key)) return 'forgotten'
    return hash === undefined ? undefined : checked(this.store.get(key), hash)
  }

  isForgotten(key: string): boolean {
    const { cellState } = this.#node
    return (cellState !== undefined && forgotten.get(cellState.tree, key) === true) || this.store.isForgotten(key)
  }

  /** While a mesh rolls from 0.9.0, a node may know no texts beside its journals. */
  async #ask(
    peer: string,
    wanted: readonly (readonly [string, string | undefined])[],
    signal: AbortSignal,
  ): Promise<Found[]> {
    const answers = await callNode(
      this.#node,
      peer,
      readRemarks,
      { keys: wanted.map(([key]) => key) },
      { signal },
    ).catch((error: unknown) => (codeOf(error) === 'E_MEMBER_OUTDATED' ? [] : Promise.reject(error)))
    return wanted.map(([, hash], at) => {
      const answer = answers[at] ?? undefined
      return answer === 'forgotten' ? answer : checked(answer, hash)
    })
  }

  #listConnected(role: (typeof KEEPERS)[number]): string[] {
    const { membership, network } = this.#node
    return network.libp2p
      .getPeers()
      .filter((peer) => isOfCell(membership, peer, [role]))
      .map(String)
  }

  #isConnected(peerId: string): boolean {
    return (
      this.#node.membership.member(peerId) !== undefined &&
      this.#node.network.libp2p.getConnections(memberId(peerId)).length > 0
    )
  }

  /** The next look at the peer's journal, or the next start, tries again. */
  #inBackground(key: string, task: () => Promise<void>): void {
    if (this.#stopped.aborted) return
    this.#turns.run(key, undefined, task).catch((error: unknown) => {
      this.#node.log
        .forComponent('kairos:journal')
        .debug('the texts of memories are not up to date', { reason: messageOf(error) })
    })
  }
}

function checked(remark: SaltedRemark | undefined, hash: string | undefined): SaltedRemark | undefined {
  return remark !== undefined && hashOf(remark) === hash ? remark : undefined
}
