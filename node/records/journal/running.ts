import { hash, randomBytes } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { PeerId } from '@libp2p/interface'
import { checkpointText, formatNote, formatVerifierKey } from '../../../consensus/tlog/index.ts'
import type { Role } from '../../../protocols/admission/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { isOfCell } from '../../mesh/membership/index.ts'
import { openDatabase, type Database } from '../../base/storage/database.ts'
import { directorySize } from '../../base/storage/directory-size.ts'
import { RECOVER_HINT } from '../../base/storage/storage-error.ts'
import type { JournalConfig } from './config.ts'
import { JournalCopies } from './copies.ts'
import { Cosignatures } from './cosignatures.ts'
import type { UntimedEntry } from './entries.ts'
import { checkRewritten, checkWriting, FULL, TOO_LARGE } from './findings.ts'
import { RestAnnouncer, restsAt } from './resting.ts'
import { Journal, signHead } from './journal.ts'
import { sparingLowPower } from './low-power.ts'
import { lostHeadIn } from './lost-head.ts'
import { GAP, SNAPSHOT, snapshotFrom, STOPPED, wasKilled, type Remark } from './memory.ts'
import { keyOfOrigin, originOf } from './origin.ts'
import { OutsideWitnesses } from './outside-witnesses.ts'
import { prove } from './reader.ts'
import { hashOf, SALT_BYTES } from './remarks/format.ts'
import { Remarks, serveRemarks } from './remarks/remarks.ts'
import { openRemote, type RemoteJournal } from './remote.ts'
import type { JournalHead, MemoryDocument, WitnessRow } from './schemas.ts'
import { listen, phaseOf } from './sources.ts'
import { headAnswer, provedHead, readsEntries, refuseStranger } from './head-answer.ts'
import { DEFAULT_MAX_BYTES, trimJournals } from './size-limit.ts'
import { JournalStore, readOrHashes } from './store.ts'
import type { Source } from './tiles.ts'
import { meetFullNodes, visitsOf, type WitnessVisits } from './visits.ts'
import { readMeta, writeMeta } from './past/databases.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import type { Handler } from '../../base/http/serve.ts'
import { Exchange, serveStretches } from './past/exchange.ts'
import { addCosignature, readEntries, readHead, showKnownHead } from './peer-routes.ts'
import type { StoredJournal } from './past/parts.ts'
import { Past, pinnedMemory } from './past/past.ts'

/** Entries are read once and written in order, so a large cache would only waste memory. */
const LEVEL = { cacheSize: 1_048_576, writeBufferSize: 1_048_576 }
/** Marks, with the time, a database that began with a default limit on its size. An upgrade deletes no history. */
const BOUNDED = 'bounded'
const TRIMMED = 'trimmed'
/** The key of the current journal's number, which rises when a journal is abandoned. */
const GENERATION = 'generation'
/** The bytes that precede the hash in the CID of a raw SHA-256 block. */
const CID_PREFIX = Uint8Array.of(0x01, 0x55, 0x12, 0x20)
const MEMBERS: Role[] = ['full', 'light', 'witness', 'relay']
/** Whose journals a node keeps copies of. */
export const COPIES = { full: 'cell', witness: 'mesh', light: 'none', relay: 'none' } as const
/** The time limit for all the reads that one query makes from a remote journal. */
const REMOTE_MS = 30_000

/** This node's journal at run time: its store, the sources of its entries, and the answers to peers. */
export class RunningJournal {
  past!: Past
  exchange!: Exchange
  remarks!: Remarks
  /** When this database was created, in Unix ms. It is NaN if an earlier release did that. */
  createdAt = NaN
  /** The journals that this node has left, by their numbers. */
  readonly #earlier: Promise<JournalStore>[] = []
  /** What was older than this when the size limit struck is not gathered again. */
  #trimmedAt = 0
  readonly #node: NodeContext
  readonly #config: JournalConfig
  readonly #outside
  readonly #rest: RestAnnouncer | undefined
  readonly #stopped = new AbortController()
  #visits: WitnessVisits | undefined
  /** What a witness or a light node does in a large mesh. */
  #meeting: Promise<void> | undefined
  #database!: Database
  #generation = 0
  #journal!: Journal
  #cosignatures!: Cosignatures
  #copies: JournalCopies | undefined
  #sources: ReturnType<typeof listen> | undefined
  #announced: { size: number; cid: Uint8Array } | undefined
  #sizeAtStart = 0
  #isStarted = false
  #isTooLarge = false
  #leaving: Promise<void> | undefined

  constructor(node: NodeContext, config: JournalConfig) {
    this.#node = node
    this.#config = config
    this.#rest = node.config.power === 'low' ? undefined : new RestAnnouncer(node.network)
    this.#outside = new OutsideWitnesses({
      witnesses: config.witnesses,
      scheduler: node.scheduler,
      current: () => ({
        journal: this.#journal,
        cosignatures: this.#cosignatures,
        sizeAtStart: this.#sizeAtStart,
      }),
      onOtherPast: (origin, witness) =>
        this.#leave(origin, { kind: 'event', type: 'journal.behind', data: { origin, witness } }),
      log: node.log.forComponent('kairos:journal'),
    })
  }

  get journal(): Journal {
    return this.#journal
  }

  get cosignatures(): Cosignatures {
    return this.#cosignatures
  }

  get database(): Database {
    return this.#database
  }

  /** @param onOpened - runs before anything is written, and before a peer can make the node leave its journal */
  async start(onOpened: (headAtStop: string | undefined) => Promise<void>): Promise<void> {
    const { config, paths, fatal, announceHead, clock } = this.#node
    clock.onReset((toleratedMs) => this.#leaveFuture(clock.now(), toleratedMs))
    this.#database = await openDatabase(paths.memory, {
      onFatal: fatal,
      configKey: 'memory.storage.path',
      remedy: RECOVER_HINT,
      level: LEVEL,
    })
    this.#isStarted = true
    const stored = await this.#meta.get(GENERATION)
    await this.#begin(stored === undefined ? 0 : Number(Buffer.from(stored).toString()))
    const { store } = this.#journal
    if (stored === undefined && store.size === 0)
      await writeMeta(this.#database, BOUNDED, new Date(clock.now()).toISOString())
    this.createdAt = Date.parse((await readMeta(this.#database, BOUNDED)) ?? '')
    this.#trimmedAt = Number((await readMeta(this.#database, TRIMMED)) ?? 0)
    await onOpened(await readMeta(this.#database, `head-${this.#generation}`))
    if (await wasKilled(store)) {
      const data = { since: new Date(store.lastTime).toISOString() }
      this.#journal.say({ kind: 'event', type: GAP, data })
    }
    this.#sources = listen(this.#node, (said, isPeriodic) => this.#journal.say(said, isPeriodic))
    if (config.memory.temporal_signatures) announceHead(() => this.#headCid())
    const copies = COPIES[this.#node.membership.self.role]
    const [node, { signal }, listJournals] = [this.#node, this.#stopped, () => this.#listJournals()]
    const remarks = (this.remarks = new Remarks(node, this.#database, signal))
    remarks.start()
    this.past = new Past({ node, database: this.#database, remarks, listJournals, keptFrom: this.#keptFrom, signal })
    this.exchange = new Exchange(node, this.past, signal)
    if (copies !== 'none') await this.#startCopies(copies)
    await Promise.all([this.#noteOwner(), this.past.start()])
    this.#outside.start()
    if (this.#node.network.isLarge) this.#meetInLargeMesh()
    else this.#node.network.events.on('large', () => this.#meetInLargeMesh())
  }

  #meetInLargeMesh(): void {
    const { network, membership, log } = this.#node
    const { signal } = this.#stopped
    if (this.#meeting !== undefined || signal.aborted) return
    if (membership.self.role === 'light') {
      this.#visits = visitsOf(this.#node, (peerId) => this.#cosignatures.sizeOf(peerId) > 0)
      this.#meeting = this.#visits.run(signal)
    }
    if (membership.self.role !== 'witness') return
    const onConnect = (peer: PeerId): void => {
      if (membership.member(peer)?.role === 'light') void this.#copies?.visit(peer)
    }
    network.libp2p.addEventListener('peer:identify', ({ detail }) => onConnect(detail.peerId), { signal })
    this.#meeting = meetFullNodes(this.#node, signal).catch((error: unknown) =>
      log.forComponent('kairos:witness').warn('this witness no longer dials the full nodes', { error }),
    )
  }

  async stop(): Promise<void> {
    if (!this.#isStarted) return
    this.#isStarted = false
    this.#stopped.abort()
    try {
      await this.#meeting
      await this.#outside.stop()
      await this.#copies?.stop()
      await (this.exchange as Exchange | undefined)?.stop()
      await (this.remarks as Remarks | undefined)?.stop()
      await this.#leaving
      // The API reports its last calls one turn of the event loop after it has answered them.
      await nextTurn()
    } finally {
      this.#sources?.stop()
      // There is no journal if the start failed.
      const journal = this.#journal as Journal | undefined
      journal?.say({ kind: 'event', type: 'node', data: STOPPED })
      await journal?.close()
      this.#rest?.stop()
      // A disk that has failed has been reported already.
      if (journal !== undefined) await this.storeHeads().catch(() => undefined)
      await this.#database.close()
    }
  }

  /** Stores the signed heads beside the journals, because a node that finds them later may have another key. */
  async storeHeads(): Promise<void> {
    await this.#noteOwner()
    for (const [generation, { checkpoint }] of (await this.#listOwn()).entries())
      await writeMeta(this.#database, `head-${generation}`, await checkpoint())
  }

  #noteOwner(): Promise<void> {
    const { meshId, self } = this.#node.membership
    return writeMeta(
      this.#database,
      'owner',
      JSON.stringify({ meshId, cell: self.cell, peerId: self.peerId, name: self.name }),
    )
  }

  async #listOwn(): Promise<StoredJournal[]> {
    const [{ meshId, self }, journal, current] = [this.#node.membership, this.#journal, this.#generation]
    await journal.settled()
    const own: StoredJournal[] = []
    for (let at = 0; at <= current; at++) {
      const open = () => JournalStore.open(this.#database.sublevel(`journal-${at}`))
      const store = at === current ? journal.store : await (this.#earlier[at] ??= open())
      const one = { origin: originOf(meshId, self.peerId, at), name: self.name, store, isLive: at === current }
      own.push({ ...one, checkpoint: () => signHead(one, this.#node.privateKey) })
    }
    return own
  }

  async #listJournals(): Promise<StoredJournal[]> {
    return [...(await this.#listOwn()), ...(this.#copies?.list() ?? [])]
  }

  /** Keeps all journals on this node within `journal.max_bytes`. */
  async limitSize(signal: AbortSignal): Promise<void> {
    const keptFrom = this.#keptFrom()
    if (keptFrom > 0) {
      for (const { store, isLive } of await this.#listOwn()) if (!isLive) await store.prune(keptFrom)
      await this.past.archive.drop(({ times }) => times[1] < keptFrom)
    }
    if (keptFrom > 0 || this.#trimmedAt > 0) await this.past.pruneRemarks(signal)
    const maxBytes = this.#config.max_bytes ?? ((await this.#meta.has(BOUNDED)) ? DEFAULT_MAX_BYTES : 0)
    const measure = () => directorySize(this.#node.paths.memory)
    if (maxBytes === 0 || (await measure()) <= maxBytes) return void (this.#isTooLarge = false)
    if (!this.#isTooLarge) await this.#node.ifRunning(pinnedMemory)?.trySeal(signal)
    await writeMeta(this.#database, TRIMMED, String((this.#trimmedAt = this.#node.clock.now())))
    const [stores, own] = [(await this.#listJournals()).map(({ store }) => store), this.#journal.store]
    const others = [...stores.filter((store) => store !== own), ...this.past.archive.listTrimmable()]
    const log = this.#node.log.forComponent('kairos:journal')
    log.warn('the journals exceed journal.max_bytes, so the longest lose their oldest entries', { maxBytes })
    const compactedBytes = () => this.#database.compactAll().then(measure)
    this.#isTooLarge = !(await trimJournals({ own, others, compactedBytes }, maxBytes, signal))
  }

  /** Starts a new journal at the operator's request. */
  async renew(): Promise<JournalHead> {
    const { origin } = this.#journal
    await this.#leave(origin, { kind: 'event', type: 'journal.renewed', data: { origin } }, 'its operator asked for it')
    return this.head()
  }

  /** Records the present state with a remark, whichever layers the configuration selects. */
  async snapshot(remark: Remark): Promise<MemoryDocument> {
    const salted = { ...remark, salt: randomBytes(SALT_BYTES) }
    const isInEntry = await this.remarks.hasEarlierKeeper()
    const data = isInEntry ? { ...remark, id: salted.salt.toHex() } : { note: '', hash: hashOf(salted) }
    const [journal, { size }] = [this.#journal, this.#journal.store]
    journal.say(phaseOf(this.#node))
    journal.say({ kind: 'event', type: SNAPSHOT, data })
    const entry = journal.settled().then(() => snapshotFrom(journal.store, size, data, remark))
    return isInEntry ? entry : this.remarks.keep(salted, entry)
  }

  /** The times of a journal never go back, so a journal that has reached the future must give way to a new one. */
  async #leaveFuture(now: number, toleratedMs: number): Promise<string | undefined> {
    await this.#journal.settled()
    if (this.#journal.store.lastTime <= now + toleratedMs) return undefined
    await this.renew()
    return 'A new journal has begun, because the old one has entries with future times. Witnesses keep the old one.'
  }

  async head(): Promise<JournalHead> {
    await this.#journal.settled()
    const { origin, store, waiting } = this.#journal
    const { size, root, note } = await this.#journal.checkpoint()
    const timeOf = (time: number): string | null => (size === 0 ? null : new Date(time).toISOString())
    return {
      origin,
      size,
      root: root.toBase64(),
      waiting,
      from: timeOf(await store.firstTime()),
      to: timeOf(store.lastTime),
      witnesses: this.#cosignatures.rows((peerId) => this.#nameOf(peerId)),
      checkpoint: formatNote(note),
      key: formatVerifierKey(keyOfOrigin(origin, 'plain')!),
    }
  }

  /** Proves an entry against a cosigned head that includes it, or else against the newest head. */
  async prove(index: number): Promise<string> {
    const { size, signatures = [] } = this.#cosignatures.headWith(index) ?? {}
    return prove(this.#journal, index, { size, signatures })
  }

  /** Returns this node's journal with all entries so far, or its copy of another node's journal. */
  async source(peerId: string): Promise<Source | undefined> {
    if (peerId !== this.#node.membership.self.peerId) return this.#copies?.copyOf(peerId)
    await this.#journal.settled()
    const { store } = this.#journal
    return { store, checkpoint: async () => formatNote((await this.#journal.checkpoint()).note) }
  }

  /** Opens the journal of a connected node of this cell, if there is no local copy. */
  async remote(peerId: string): Promise<RemoteJournal | undefined> {
    const { membership, network } = this.#node
    const peer = network.libp2p.getPeers().find((one) => one.toString() === peerId)
    if (peer === undefined || this.#copies?.copyOf(peerId) !== undefined || !isOfCell(membership, peer, MEMBERS))
      return undefined
    return openRemote(this.#node, peer, AbortSignal.timeout(REMOTE_MS))
  }

  /** Brings the copy of a connected node's journal up to date, which polling does only every few seconds. */
  async refreshCopy(peerId: string): Promise<void> {
    const peer = this.#node.network.libp2p.getPeers().find((one) => one.toString() === peerId)
    if (peer === undefined || this.#copies?.copyOf(peerId) === undefined) return
    // The first visit may only join one that had begun before the newest entry was written.
    await this.#copies.visit(peer)
    await this.#copies.visit(peer)
  }

  listFollowed(): WitnessRow[] {
    return this.#copies?.rows() ?? []
  }

  async *witnessed() {
    yield* this.listFollowed()
  }

  checks(): Finding[] {
    return [
      checkWriting(this.#journal),
      ...(this.#isTooLarge ? [TOO_LARGE] : []),
      ...this.past.checks(),
      ...this.#outside.checks(),
      ...(this.#visits?.checks() ?? []),
      ...(this.#copies?.isFull === true ? [FULL] : []),
      ...checkRewritten(this.listFollowed()),
    ]
  }

  get #meta() {
    return this.#database.sublevel('journals')
  }

  async #begin(generation: number): Promise<void> {
    const { membership, privateKey, fatal } = this.#node
    const store = await JournalStore.open(this.#database.sublevel(`journal-${generation}`))
    const origin = originOf(membership.meshId, membership.self.peerId, generation)
    const keptFrom = this.#keptFrom
    const onWritten = (): void => this.#rest?.noteWritten(store)
    const journal = new Journal({
      store,
      privateKey,
      origin,
      now: this.#node.clock.now,
      keptFrom,
      onWritten,
      onFatal: fatal,
    })
    const asked = this.#config.witnesses.map(({ key }) => key)
    const signed = this.#database.sublevel(`cosigned-${generation}`)
    // All change at once, so that no head pairs the new journal with the witnesses of the old one.
    this.#cosignatures = await Cosignatures.open(signed, journal, asked)
    this.#journal = journal
    this.#generation = generation
    this.#sizeAtStart = store.size
    this.#announced = undefined
  }

  readonly #keptFrom = (): number =>
    this.#config.keep_s === 0 ? 0 : this.#node.clock.cutoff(this.#config.keep_s * 1000)

  async #startCopies(copies: 'cell' | 'mesh'): Promise<void> {
    const { network, membership, privateKey, judge, log } = this.#node
    const isFollowed = (peer: PeerId): boolean =>
      copies === 'cell' ? isOfCell(membership, peer, MEMBERS) : membership.member(peer) !== undefined
    // A witness does not take a node's word for it.
    const isAtRest = (peerId: string): boolean =>
      copies === 'cell' && restsAt(network.status(peerId)?.heads, () => this.#copies?.copyOf(peerId)?.store)
    const isDue = sparingLowPower(network, isAtRest)
    this.#copies = new JournalCopies({
      scheduler: this.#node.scheduler,
      now: this.#node.clock.now,
      network,
      meshId: membership.meshId,
      origin: originOf(membership.meshId, membership.self.peerId),
      sign: (message) => privateKey.sign(message),
      database: this.#database,
      membership,
      isWitness: copies === 'mesh',
      // A witness signs the time at which it saw a head, so it waits until it knows the time.
      peers: () =>
        copies === 'mesh' && this.#node.clock.isUnconfirmed
          ? []
          : network.libp2p.getPeers().filter(isFollowed).filter(isDue),
      keptFrom: this.#keptFrom,
      nameOf: (peerId) => this.#nameOf(peerId),
      say: (said) => this.#journal.say(said),
      onChecked: (peer, origin) => this.#gather(peer, origin),
      judge,
      log: log.forComponent('kairos:witness'),
    })
    await this.#copies.start()
  }

  #gather(peer: PeerId, origin: string): void {
    const { membership } = this.#node
    if (!isOfCell(membership, peer, MEMBERS)) return
    if (membership.self.role === 'full') this.exchange.gather(peer, origin, this.#trimmedAt)
    const copy = this.#copies?.copyOf(`${peer}`)
    if (copy !== undefined) this.remarks.follow(peer, { origin, store: copy.store })
  }

  #nameOf(peerId: string): string {
    return this.#node.membership.member(peerId)?.name || peerId
  }

  servePeers(): Handler[] {
    const { self } = this.#node.membership
    return [
      servePeer(readHead, ({ params }, peer) => {
        if (readsEntries(self, peer)) return headAnswer(this.#journal, params.size, params.from)
        if (peer.role !== 'witness' || params.size !== undefined) throw refuseStranger()
        return provedHead(this.#journal, params)
      }),
      servePeer(readEntries, ({ params: { from, count } }, peer) => {
        if (readsEntries(self, peer)) return readOrHashes(this.#journal.store, from, count)
        throw refuseStranger()
      }),
      // The checkpoint carries this node's own signature, so any peer may deliver it.
      servePeer(showKnownHead, ({ params }) => this.#compare(params.checkpoint).then(() => null)),
      servePeer(addCosignature, async ({ params }, { peerId, role }) => {
        if (role !== 'witness') throw new CodedError('E_JOURNAL_STRANGER', 'only witnesses of the mesh sign a journal')
        await this.#cosignatures.add(peerId, params)
        this.#visits?.signedBy(peerId)
        return null
      }),
      ...serveStretches(() => this.exchange),
      ...serveRemarks(this.#node, () => this.remarks),
    ]
  }

  /** If this node signed a head that it no longer knows, the node was restored from an older copy. */
  async #compare(text: string): Promise<void> {
    const lost = await lostHeadIn(text, this.#journal)
    if (lost === undefined) return
    const { origin, size, root } = lost
    await this.#leave(origin, { kind: 'seen', origin, size, root })
  }

  /** Switches to a new journal that starts with `first`. Several peers may report the same lost head at once. */
  async #leave(origin: string, first: UntimedEntry, why = 'this node was restored from an older copy'): Promise<void> {
    if (origin !== this.#journal.origin || !this.#isStarted) return this.#leaving
    this.#leaving ??= this.#beginNext(first, why).finally(() => (this.#leaving = undefined))
    return this.#leaving
  }

  async #beginNext(first: UntimedEntry, why: string): Promise<void> {
    const old = this.#journal
    this.#earlier[this.#generation] = Promise.resolve(old.store)
    await old.settled()
    const generation = this.#generation + 1
    await this.#meta.put(GENERATION, Buffer.from(String(generation)))
    await this.#begin(generation)
    this.#journal.say(first)
    this.#sources?.notePhase()
    await old.close()
    const log = this.#node.log.forComponent('kairos:journal')
    log.warn(`${why}: another journal begins`, { origin: this.#journal.origin })
  }

  /** Returns the CID of the checkpoint's text. A phase report carries it, so the report's epoch fixes the journal. */
  #headCid(): Uint8Array | undefined {
    const { origin, store } = this.#journal
    const { size } = store
    if (size > 0 && this.#announced?.size !== size) {
      const text = checkpointText({ origin, size, root: store.root() })
      this.#announced = { size, cid: Buffer.concat([CID_PREFIX, hash('sha256', text, 'buffer')]) }
    }
    return this.#announced?.cid
  }
}
