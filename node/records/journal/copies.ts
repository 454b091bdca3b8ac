import type { PeerId } from '@libp2p/interface'
import {
  checkpointText,
  formatNote,
  isConsistent,
  parseCheckpoint,
  signatureLine,
  signText,
  TILE_WIDTH,
  wordOf,
  type Checkpoint,
} from '../../../consensus/tlog/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { reject, type Verdict } from '../../../protocols/shared/verdict.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Database } from '../../base/storage/database.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { Log } from '../../base/telemetry/log.ts'
import type { GivenParams, Route } from '../../base/http/route.ts'
import { callNode, type CallingNode } from '../../mesh/calls/index.ts'
import { addCosignature, MAX_ENTRIES, readEntries, readHead, showKnownHead } from './peer-routes.ts'
import type { Membership } from '../../mesh/membership/index.ts'
import { Task, type Scheduled } from '../../base/host/task.ts'
import { readEntry, type UntimedEntry } from './entries.ts'
import { keyOfOrigin, parseOrigin } from './origin.ts'
import { PRUNE_MS } from './journal.ts'
import type { WitnessRow } from './schemas.ts'
import { JournalStore, readyAsIs, readyPruned, type Ready } from './store.ts'
import type { Source } from './tiles.ts'
import type { StoredJournal } from './past/parts.ts'

const LOOK_MS = 10_000
/** The polling interval grows with the number of journals, so that following a thousand does not occupy a core. */
const LOOK_MS_EACH = 200
const FIRST_LOOK_MS = 1_000
/** The number of bundles that are checked and written together. They are whole bundles, possibly pruned to hashes. */
const MAX_BUNDLES = 8
/** The most steps for one journal in one polling round. */
const MAX_STEPS = 16
/** Limits the entries that are copied from one node: a million at once, and another million in half a day. */
const GROWTH = { burst: 1_048_576, ratePerSecond: 20 }
/** The minimum interval between two `seen` entries about the same journal. */
const NOTE_MS = 600_000
/**
 * The most journals that are followed, counting those that members started afresh. All sites of a cell fit. As many
 * journals of revoked nodes are kept besides.
 */
export const MAX_JOURNALS = 2_560
/** The number of visitors whose journals are checked at the same time. */
const MAX_VISITORS = 8

export interface CopiesInit extends Scheduled {
  network: CallingNode['network']
  meshId: string
  /** This node's origin, under which it signs. */
  origin: string
  /** Whether the node cosigns what it has checked. Otherwise it only keeps copies. */
  isWitness: boolean
  sign: (message: Uint8Array) => Promise<Uint8Array> | Uint8Array
  database: Database
  /** Returns the connected members whose journals are followed. */
  peers: () => PeerId[]
  nameOf: (peerId: string) => string
  /** Without this, the journals of revoked nodes count like all others. */
  membership?: Pick<Membership, 'self' | 'member' | 'limitOf' | 'isRevoked'>
  maxJournals?: number
  say: (said: UntimedEntry) => void
  /** Called with each journal that a peer has shown as its current one. */
  onChecked?: ((peer: PeerId, origin: string) => void) | undefined
  /** Returns the time before which entries are pruned, in Unix ms. */
  keptFrom: () => number
  judge: (peer: PeerId, verdict: Verdict) => void
  log: Log
  /** The interval between two polling rounds. */
  lookMs?: number
  /** The machine's time, Unix milliseconds. */
  now?: () => number
}

/** Another node's journal, as far as this node has checked it. */
interface Followed {
  readonly peerId: string
  /** The node's last known name. It is stored because an absent node is unknown after a restart. */
  name: string
  /** Only this cell can revoke the node. Earlier releases did not store it. */
  cell?: string | undefined
  readonly store: JournalStore
  /** The newest consistent checkpoint and a conflicting one. Together they prove that the journal was rewritten. */
  checkpoint: string
  conflict: string | undefined
  /** The newest checkpoint of a node of another cell, which gives proofs instead of entries. The copy then ends earlier. */
  proved?: string | undefined
  contradictedAt?: number | undefined
  checkedAt: number
  notedAt: number
  /** Whether this run has stored all of this, except `checkedAt`. */
  isStored?: boolean | undefined
}

/** Returns the newest head that this node has checked. */
function checkedHead({ proved, store }: Followed): { size: number; root: Uint8Array } {
  return proved === undefined ? { size: store.size, root: store.root() } : parseCheckpoint(proved)!
}

/** Follows the journals of others, keeps a copy of those of its cell, and as a witness signs what it has checked. */
export class JournalCopies {
  readonly #init: CopiesInit
  readonly #followed = new Map<string, Followed>()
  readonly #growth = new TokenBuckets(MAX_JOURNALS)
  readonly #stopped = new AbortController()
  /** The checks that run or wait, by peer id. Two checks must not append to one copy. */
  readonly #checks = new Map<string, Promise<void>>()
  readonly #visitors = new Semaphore(MAX_VISITORS)
  readonly #task: Task
  #prunedAt = 0

  constructor(init: CopiesInit) {
    this.#init = init
    const followed = this.#followed
    this.#task = new Task(
      {
        name: 'follow journals',
        get everyMs() {
          return init.lookMs ?? Math.max(LOOK_MS, followed.size * LOOK_MS_EACH)
        },
        isPunctual: true,
        run: () => this.#look(),
      },
      init.scheduler,
    )
  }

  async start(): Promise<void> {
    const heads = await Array.fromAsync(this.#heads.entries())
    // A node's journals must be in the order in which it began them, so `/10` comes after `/9`.
    for (const [key, value] of heads.sort(([a], [b]) => a.length - b.length)) {
      const { peerId, ...kept } = JSON.parse(Buffer.from(value).toString()) as Kept
      const origin = Buffer.from(key).toString()
      this.#followed.set(origin, { peerId, ...kept, store: await this.#open(origin), notedAt: 0 })
    }
    this.#task.start(Math.min(FIRST_LOOK_MS, this.#init.lookMs ?? LOOK_MS))
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await Promise.all([this.#task.stop(), ...this.#checks.values()])
    const checked = [...this.#followed].filter(([, { isStored }]) => isStored === true)
    await Promise.allSettled(checked.map(([origin, followed]) => this.#keep(origin, followed)))
  }

  /** Lists all copies, also of the journals that their nodes have left. */
  list(): StoredJournal[] {
    const newest = new Map(Array.from(this.#followed.values(), (one) => [one.peerId, one]))
    const live = new Set(this.#init.network.libp2p.getPeers().map((peer) => newest.get(peer.toString())))
    const copied = [...this.#followed].filter(([, { proved, store }]) => proved === undefined || store.size > 0)
    return copied.map(([origin, one]) => {
      const { store, cell } = one
      return {
        origin,
        store,
        cell,
        name: this.#nameOf(one),
        isLive: live.has(one) && one.proved === undefined,
        checkpoint: async () => one.checkpoint,
      }
    })
  }

  get isFull(): boolean {
    return this.#followed.size - this.#ofRevoked().length >= this.#maxJournals
  }

  /** Checks the journal of a peer that will not stay connected until the next polling round. It never rejects. */
  visit(peer: PeerId): Promise<void> {
    // A visitor that has left meanwhile is not dialled.
    const isHere = (): boolean => this.#init.network.libp2p.getConnections(peer).length > 0
    return this.#once(peer, () => this.#visitors.run(async () => (isHere() ? this.#check(peer) : undefined)))
  }

  /** Lists the followed journals, rewritten ones first. */
  rows(): WitnessRow[] {
    const all = [...this.#followed]
    const stateOf = (at: number, { peerId, conflict }: Followed): WitnessRow['state'] => {
      if (conflict === undefined) return 'whole'
      // The journals are in the order in which this node first saw them.
      return all.slice(at + 1).some(([, later]) => later.peerId === peerId) ? 'left' : 'rewritten'
    }
    const rows = all.map(([origin, followed], at) => ({
      origin,
      peerId: followed.peerId,
      name: this.#nameOf(followed),
      size: checkedHead(followed).size,
      root: Buffer.from(checkedHead(followed).root).toString('base64'),
      checked: new Date(followed.checkedAt).toISOString(),
      state: stateOf(at, followed),
      conflict: followed.conflict ?? null,
      ...(followed.contradictedAt !== undefined && { contradicted: new Date(followed.contradictedAt).toISOString() }),
      ...(this.#isRevoked(followed) && { isRevoked: true as const }),
    }))
    const isBad = ({ state }: WitnessRow): number => Number(state === 'rewritten')
    return rows.sort((a, b) => isBad(b) - isBad(a) || (a.name < b.name ? -1 : Number(a.name > b.name)))
  }

  /** Returns the copy of a node's current journal. */
  copyOf(peerId: string): Source | undefined {
    const followed = [...this.#followed.values()].findLast((one) => one.peerId === peerId && one.checkpoint !== '')
    if (followed?.proved !== undefined) return undefined
    return followed && { store: followed.store, checkpoint: async () => followed.checkpoint }
  }

  #nameOf({ peerId, name }: Followed): string {
    const known = this.#init.nameOf(peerId)
    return known === peerId ? name || peerId : known
  }

  get #heads() {
    return this.#init.database.sublevel('witnessed')
  }

  #open(origin: string): Promise<JournalStore> {
    return JournalStore.open(this.#mirror(origin))
  }

  #mirror(origin: string): Sublevel {
    return this.#init.database.sublevel(`mirror-${origin.replaceAll('/', '-')}`)
  }

  get #maxJournals(): number {
    return this.#init.maxJournals ?? MAX_JOURNALS
  }

  /** A rewritten journal is evidence, so it is never among these. */
  #ofRevoked(): [origin: string, Followed][] {
    return [...this.#followed].filter(([, one]) => one.conflict === undefined && this.#isRevoked(one))
  }

  #isRevoked({ peerId, cell }: Followed): boolean {
    const { membership } = this.#init
    return membership?.isRevoked(peerId, cell ?? membership.self.cell) === true
  }

  /** Deletes the journal of a revoked node that was checked longest ago, if there are too many. */
  async #dropOldestRevoked(): Promise<void> {
    const revoked = this.#ofRevoked().sort(([, a], [, b]) => a.checkedAt - b.checkedAt)
    if (revoked.length <= this.#maxJournals) return
    const [origin] = revoked[0]!
    this.#followed.delete(origin)
    await this.#heads.del(origin)
    const mirror = this.#mirror(origin)
    for await (const key of mirror.keys()) await mirror.del(key, { sync: false })
  }

  async #look(): Promise<void> {
    await this.#prune()
    for (const peer of this.#init.peers()) {
      if (this.#stopped.signal.aborted) return
      // A long round must not dial the visitors that have left since it began.
      if (this.#init.network.libp2p.getConnections(peer).length > 0) await this.#once(peer, () => this.#check(peer))
    }
  }

  async #once(peer: PeerId, check: () => Promise<void>): Promise<void> {
    const peerId = peer.toString()
    if (this.#checks.has(peerId) || this.#stopped.signal.aborted) return this.#checks.get(peerId)
    const done = check()
      .catch((error: unknown) => {
        const [code, reason] = [codeOf(error), messageOf(error)]
        if (code === 'E_JOURNAL_LIE') this.#init.judge(peer, reject(code))
        this.#init.log.debug('a journal was not checked', { peer: peerId, code, reason })
      })
      .finally(() => this.#checks.delete(peerId))
    this.#checks.set(peerId, done)
    return done
  }

  async #prune(): Promise<void> {
    const keptFrom = this.#init.keptFrom()
    const now = (this.#init.now ?? machineTime)()
    if (keptFrom <= 0 || now < this.#prunedAt + PRUNE_MS) return
    this.#prunedAt = now
    for (const { store } of this.#followed.values()) await store.prune(keptFrom)
  }

  async #check(peer: PeerId): Promise<void> {
    const known = [...this.#followed.values()].findLast((one) => one.peerId === peer.toString())
    const { size: from = 0, root } = known === undefined ? {} : checkedHead(known)
    const { head: newest, entries, proof } = await this.#headOf(peer, { from, ...(root && { root }) })
    const followed = await this.#follow(peer, newest.origin)
    // The peer has missed the news, or was restored from the same copy again.
    if (followed.conflict !== undefined) return this.#tellKnown(peer, followed)
    if (proof !== undefined) {
      const before = checkedHead(followed)
      // The node has begun another journal, or has gone back to an earlier one. The proof is then of no use.
      const { head, proof: own = [] } =
        followed === known
          ? { head: newest, proof }
          : await this.#headOf(peer, { from: before.size, root: before.root })
      if (head.origin !== newest.origin) return
      return isConsistent(before, head, own)
        ? this.#take(peer, followed, head, 'proved')
        : this.#contradict(peer, followed, head)
    }
    // Entries are checked against the copy, which would let the node take back what it has proved since.
    if (followed.proved !== undefined) throw new CodedError('E_JOURNAL_LIE', 'the head came without its proof')
    const { store } = followed
    for (let step = 1; ; step++) {
      const next = (Math.floor(store.size / TILE_WIDTH) + MAX_BUNDLES) * TILE_WIDTH
      const isLong = newest.size > next
      const head = isLong ? (await this.#headOf(peer, { size: next })).head : newest
      const added = head.size - store.size
      if (added > 0 && !this.#growth.take(followed.peerId, GROWTH, performance.now(), added)) return
      // The copy can have another size than was asked for: the node has begun another journal, or this node crashed
      // after it had stored the first entries, and before it had stored their head.
      const come = step === 1 && from === store.size ? entries : []
      if (added < 0 || !(await this.#extend(peer, store, head, come))) return this.#contradict(peer, followed, head)
      // Other journals are waiting, so the rest is fetched in the next round.
      if (!isLong || step === MAX_STEPS) return this.#take(peer, followed, head)
    }
  }

  /** @throws {CodedError} E_JOURNAL_LIE if the checkpoint is not the peer's own, or the peer did not sign it */
  async #headOf(
    peer: PeerId,
    wanted: { size: number } | { from: number; root?: Uint8Array },
  ): Promise<{ head: Checkpoint; entries: readonly Uint8Array[]; proof: Uint8Array[] | undefined }> {
    const { meshId } = this.#init
    const answer = await this.#call(peer, readHead, wanted)
    const checkpoint = parseCheckpoint(answer.checkpoint)
    const origin = checkpoint && parseOrigin(checkpoint.origin)
    const isOwn = origin?.peerId === peer.toString() && origin.meshId === meshId
    const key = isOwn ? keyOfOrigin(checkpoint!.origin, 'plain') : undefined
    if (
      checkpoint === undefined ||
      key === undefined ||
      !wordOf(checkpoint.note, key) ||
      ('size' in wanted && wanted.size !== checkpoint.size)
    )
      throw new CodedError('E_JOURNAL_LIE', 'the head is not one that the peer has signed')
    return { head: checkpoint, entries: answer.entries ?? [], proof: answer.proof }
  }

  /**
   * Fetches the new entries, and stores them if they lead to the head's root.
   *
   * @param come - the first new entries, which have already arrived
   * @returns whether the entries lead to the root
   */
  async #extend(peer: PeerId, store: JournalStore, head: Checkpoint, come: readonly Uint8Array[]): Promise<boolean> {
    const added: Ready[] = []
    for (const bytes of come.slice(0, head.size - store.size))
      added.push(readyAsIs(bytes, added.at(-1)?.summary.to ?? store.lastTime))
    while (store.size + added.length < head.size) {
      const from = store.size + added.length
      const count = Math.min(MAX_ENTRIES, head.size - from)
      const answer = await this.#call(peer, readEntries, { from, count })
      const hashes = answer.hashes ?? []
      const come = answer.entries.length + hashes.length
      // Entries are pruned to their hashes only in whole bundles.
      const isWhole = hashes.length === 0 || (from + hashes.length) % TILE_WIDTH === 0
      if (come === 0 || come > count || !isWhole)
        throw new CodedError('E_JOURNAL_LIE', `the peer did not send entry ${from}, although its head includes it`)
      const last = (): number => added.at(-1)?.summary.to ?? store.lastTime
      for (const hash of hashes) added.push(readyPruned(hash, last()))
      for (const bytes of answer.entries) added.push(readyAsIs(bytes, last()))
    }
    const tail = store.tail()
    tail.append(added.map(({ leaf }) => leaf))
    const isInOrder = added.every(({ summary }, at) => summary.from >= (added[at - 1]?.summary.to ?? store.lastTime))
    if (!isInOrder || Buffer.compare(tail.root(), head.root) !== 0) return false
    if (added.length > 0) await store.append(added)
    return true
  }

  async #take(
    peer: PeerId,
    followed: Followed,
    head: Checkpoint,
    as: 'checkpoint' | 'proved' = 'checkpoint',
  ): Promise<void> {
    const { isWitness, say } = this.#init
    const { size, root } = head
    // A new journal may still be empty at the first look.
    if (!parseCheckpoint(followed.checkpoint)?.size) await this.#noteConfession(followed)
    const before = [followed[as], followed.cell, followed.name].join()
    followed[as] = formatNote(head.note)
    followed.checkedAt = (this.#init.now ?? machineTime)()
    followed.cell ??= this.#init.membership?.member(peer)?.cell
    followed.name = this.#nameOf(followed)
    // The time of a check alone is not worth a write before the node stops.
    followed.isStored &&= before === [followed[as], followed.cell, followed.name].join()
    if (!followed.isStored) await this.#keep(head.origin, followed)
    followed.isStored = true
    this.#init.onChecked?.(peer, head.origin)
    if (isWitness) await this.#cosign(peer, followed, head)
    if (followed.checkedAt - followed.notedAt < NOTE_MS) return
    followed.notedAt = followed.checkedAt
    say({ kind: 'seen', origin: head.origin, size, root })
  }

  /** Another node may have contradicted a journal first. The next journal then begins with the head that its node has lost. */
  async #noteConfession({ peerId, store }: Followed): Promise<void> {
    const [bytes] = await store.read(0)
    const first = bytes && readEntry(bytes)
    const left = first?.kind === 'seen' ? this.#followed.get(first.origin) : undefined
    if (first?.kind !== 'seen' || left?.peerId !== peerId || left.contradictedAt !== undefined) return
    left.contradictedAt = (this.#init.now ?? machineTime)()
    await this.#keep(first.origin, left)
  }

  async #cosign(peer: PeerId, followed: Followed, head: Checkpoint): Promise<void> {
    const { origin, sign } = this.#init
    const { size } = head
    const key = keyOfOrigin(origin, 'timed')!
    const signature = await signText(checkpointText(head), key, sign, Math.floor(followed.checkedAt / 1000))
    await this.#call(peer, addCosignature, { size, signature: signatureLine(signature) })
  }

  /** The peer may have been restored from an older copy, and may not know what it signed after that. */
  async #contradict(peer: PeerId, followed: Followed, head: Checkpoint): Promise<void> {
    const { log, say, nameOf } = this.#init
    followed.conflict = formatNote(head.note)
    followed.contradictedAt = (this.#init.now ?? machineTime)()
    await this.#keep(head.origin, followed)
    const name = nameOf(followed.peerId)
    log.error('a journal was rewritten: its node signed two conflicting heads', { name, peer: peer.toString() })
    const { size } = checkedHead(followed)
    say({ kind: 'event', type: 'journal.conflict', data: { peer: followed.peerId, name, size } })
    await this.#tellKnown(peer, followed)
  }

  async #tellKnown(peer: PeerId, followed: Followed): Promise<void> {
    const checkpoint = followed.proved ?? followed.checkpoint
    if (checkpoint !== '') await this.#call(peer, showKnownHead, { checkpoint })
  }

  #call<R extends Route>(peer: PeerId, route: R, params: GivenParams<R>) {
    return callNode(this.#init, peer, route, params, { signal: this.#stopped.signal })
  }

  async #follow(peer: PeerId, origin: string): Promise<Followed> {
    const known = this.#followed.get(origin)
    if (known !== undefined) return known
    if (this.isFull) throw new CodedError('E_JOURNAL_FULL', 'the limit of followed journals has been reached')
    await this.#dropOldestRevoked()
    const store = await this.#open(origin)
    const kept = { peerId: peer.toString(), name: '', checkpoint: '', conflict: undefined, checkedAt: 0 }
    const followed = { ...kept, store, notedAt: 0 }
    this.#followed.set(origin, followed)
    return followed
  }

  async #keep(origin: string, followed: Followed): Promise<void> {
    const { peerId, name, cell, checkpoint, proved, conflict, contradictedAt, checkedAt } = followed
    const kept: Kept = { peerId, name, cell, checkpoint, proved, conflict, contradictedAt, checkedAt }
    await this.#heads.put(origin, Buffer.from(JSON.stringify(kept)))
  }
}

type Kept = Omit<Followed, 'store' | 'notedAt' | 'isStored'>
