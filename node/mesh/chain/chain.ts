import { z } from 'zod'
import { CID } from 'multiformats/cid'
import { cidOf } from '../../../consensus/chain/cid.ts'
import { ASK_RECOVER, RESTORE, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Batches } from '../../base/storage/deferred.ts'
import type { Sublevel, Write } from '../../base/storage/sublevel.ts'
import { Gaps } from './gaps.ts'
import { Landmarks } from './epochs/landmarks.ts'
import { RecentEpochs } from './epochs/recent-epochs.ts'
import { asDamage, heightKey, heightOfKey, StoreHead, type StoreOwner } from './epochs/store-head.ts'

const count = z.int().min(0)
const headSchema = z.strictObject({
  /** The number of batches written so far. */
  sequence: count,
  /** The height of the last final epoch; 0 before the first. */
  height: count,
  /** The CID of that epoch's header; empty before the first. */
  value: z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.byteLength <= 48),
  /** The height from which no epoch is missing; `height + 1` if there is none. */
  oldest: count,
  trust: z.enum(['genesis', 'checkpoint']),
})

export type ChainHead = z.infer<typeof headSchema>

/** An epoch in the encoded form in which it is stored, sent and exported. */
export interface StoredEpoch {
  /** CID bytes of the header */
  value: Uint8Array
  /** the encoded block */
  block: Uint8Array
  /** the encoded certificate */
  certificate: Uint8Array
}

const EMPTY_CHAIN: ChainHead = { sequence: 0, height: 0, value: new Uint8Array(), oldest: 1, trust: 'genesis' }

export function damagedChain(what: string, cause?: unknown): CodedError {
  return new CodedError('E_MESH_STORE_DAMAGED', `the store of epochs is damaged: ${what}`, {
    hint: suggest`nothing was changed; run ${ASK_RECOVER}. Leave mesh/wal where it is, which keeps this node from voting twice. If no other node has the epochs, ${RESTORE} brings back those of a backup`,
    cause,
  })
}

/** The state is stored for the last two epochs and at every multiple of this height, for exports and checkpoints. */
export const STATE_EVERY = 256
/** The limit on old epochs deleted per batch. Lowering `mesh.keep_epochs` can leave many to delete. */
const PRUNED_PER_BATCH = 64
/** At startup, this many heights before the head are checked for missing rows. */
const CHECKED_AT_START = 4096
const UNCONFIRMED = 'unconfirmed'
/** Marks a store to which `keepIfNew` applies. */
const BOUNDED = 'bounded'
const HEIGHT_BYTES = 8

/** An epoch that becomes final here. */
export interface FinalRow extends StoredEpoch {
  height: number
  /** The encoded state after this epoch. */
  state: Uint8Array
  /** The signed statement of a recovery epoch, which may skip heights. */
  recovery?: Uint8Array
  isRoutine?: boolean
}

/** An encoded validator set. */
export interface StoredSet {
  cid: Uint8Array
  bytes: Uint8Array
}

export interface ChainInit extends StoreOwner {
  database: Batches
  /** Whether routine epochs may be lost in a crash, because this node neither votes on epochs nor serves them. */
  isFollower?: boolean | undefined
  /** Shortens a certificate when the next epoch is stored, which carries the rest of it. */
  trim: (certificate: Uint8Array) => Uint8Array
  /** The number of newest epochs to keep; 0 keeps all. An epoch is never pruned by the batch that writes it. */
  keep: number
  /** Replaces `keep` in a store that was created with it, so that a new default deletes no existing history. */
  keepIfNew?: number | undefined
}

/**
 * Stores the final epochs by height. One synced batch holds everything that one or more epochs change (blocks,
 * certificates, state, head and pruning), so a crash never leaves an epoch half-written.
 */
export class ChainStore {
  readonly landmarks: Landmarks
  readonly #init: ChainInit
  readonly #store: StoreHead<ChainHead>
  /** By height. */
  readonly #blocks: Sublevel
  readonly #certificates: Sublevel
  readonly #states: Sublevel
  /** Height to CID, and back. */
  readonly #values: Sublevel
  readonly #heights: Sublevel
  /** Maps CIDs to validator sets. None is pruned, because a proof from the genesis may need an old set. */
  readonly #sets: Sublevel
  /**
   * Maps each recovery's height to the store's previous height and the statement. Exports and joiners need them all.
   */
  readonly #recoveries: Sublevel
  #gaps = new Gaps()
  readonly #trust: Sublevel
  #isUnconfirmed = false
  /** The height of the oldest stored epoch. It is below `head.oldest` while epochs from before a skip are left. */
  #first = 1
  /** The number of those epochs, once it has been counted. */
  #earlier: number | undefined
  #keep: number
  /** Maps CIDs to the proposed blocks of the height that is being decided. */
  readonly #proposals: Sublevel
  /** The keys of `#proposals`. Listing them in LevelDB would scan the tombstones of all earlier epochs. */
  readonly #proposed: Uint8Array[] = []
  readonly #recent = new RecentEpochs<StoredEpoch>()
  #head: ChainHead = EMPTY_CHAIN
  /** Settles when the latest commit is durable. */
  #writing: Promise<void> = Promise.resolve()

  private constructor(init: ChainInit) {
    const { database, meshId, peerId } = init
    this.#init = init
    this.#keep = init.keep
    this.#store = new StoreHead({
      meta: database.sublevel('mesh-chain'),
      owner: { meshId, peerId },
      schema: headSchema,
      name: 'store of epochs',
      damaged: damagedChain,
    })
    this.#blocks = database.sublevel('mesh-blocks')
    this.#certificates = database.sublevel('mesh-certificates')
    this.#states = database.sublevel('mesh-states')
    this.#values = database.sublevel('mesh-values')
    this.#heights = database.sublevel('mesh-heights')
    this.#sets = database.sublevel('mesh-sets')
    this.#recoveries = database.sublevel('mesh-recoveries')
    this.#trust = database.sublevel('mesh-trust')
    this.landmarks = new Landmarks(database, init.keep)
    this.#proposals = database.sublevel('mesh-proposals')
  }

  /** @throws {CodedError} E_MESH_STORE_DAMAGED, E_MESH_STORE_FOREIGN, E_DATA_VERSION */
  static async open(init: ChainInit): Promise<ChainStore> {
    const chain = new ChainStore(init)
    await asDamage(damagedChain, () => chain.#open())
    return chain
  }

  get head(): ChainHead {
    return this.#head
  }

  /** The number of newest epochs that are kept; 0 keeps all. */
  get keep(): number {
    return this.#keep
  }

  get gaps(): Gaps {
    return this.#gaps
  }

  /** Whether some epochs rest only on signatures that were beyond the trusting period when they arrived. */
  get isUnconfirmed(): boolean {
    return this.#isUnconfirmed
  }

  async setUnconfirmed(isUnconfirmed: boolean): Promise<void> {
    if (isUnconfirmed === this.#isUnconfirmed) return
    await this.#trust.put(UNCONFIRMED, Uint8Array.of(Number(isUnconfirmed)))
    this.#isUnconfirmed = isUnconfirmed
  }

  /** @returns the CID of a stored epoch or of a landmark */
  async valueAt(height: number): Promise<Uint8Array | undefined> {
    const value = await this.#values.get(heightKey(height))
    const landmark = value === undefined ? await this.landmarks.get(height) : undefined
    return value ?? (landmark && cidOf(landmark.header))
  }

  /** @returns the height of the first stored epoch from this height onward */
  async firstFrom(height: number): Promise<number> {
    if (height >= this.#head.oldest) return this.#gaps.atOrAfter(height)
    for await (const key of this.#values.keys({ gte: heightKey(height), limit: 1 })) return heightOfKey(key)
    return this.#head.oldest
  }

  /** The signed statements of the recoveries that this node has followed, oldest first. */
  async recoveries(): Promise<Uint8Array[]> {
    const found: Uint8Array[] = []
    for await (const [, row] of this.#recoveries.entries()) found.push(row.subarray(HEIGHT_BYTES))
    return found
  }

  /** Returns the state after the head; undefined at height 0. */
  async state(): Promise<Uint8Array | undefined> {
    return this.#head.height === 0 ? undefined : this.stateAt(this.#head.height)
  }

  /** Only the last two heights and every retained 256th height have a stored state. */
  stateAt(height: number): Promise<Uint8Array | undefined> {
    return this.#states.get(heightKey(height))
  }

  /** @returns undefined when it is not final here, or no longer kept */
  async epoch(height: number): Promise<StoredEpoch | undefined> {
    const recent = this.#recent.get(height)
    if (recent !== undefined) return recent
    const key = heightKey(height)
    const rows = [this.#values, this.#blocks, this.#certificates]
    const [value, block, certificate] = await Promise.all(rows.map((row) => row.get(key)))
    if (value === undefined || block === undefined || certificate === undefined) return undefined
    return { value, block, certificate }
  }

  /** @returns an encoded validator set by its CID */
  set(cid: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#sets.get(cid)
  }

  async heightOf(value: Uint8Array): Promise<number | undefined> {
    const key = await this.#heights.get(value)
    return key === undefined ? undefined : heightOfKey(key)
  }

  /** Durably stores a block that this node is about to vote for. */
  async persist(value: Uint8Array, block: Uint8Array): Promise<void> {
    this.#proposed.push(value)
    await this.#proposals.put(value, block)
  }

  proposal(value: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#proposals.get(value)
  }

  /**
   * Durably stores consecutive epochs. The caller must have trimmed every certificate but the last.
   *
   * @param sets - the validator sets that their headers refer to and that may not be stored yet
   * @throws {CodedError} E_MESH_STORE_ORDER (nothing was written), or the database's
   */
  async commit(epochs: readonly FinalRow[], sets: readonly StoredSet[] = []): Promise<void> {
    const done = this.#commit(epochs, sets)
    this.#writing = done
    return done
  }

  async #commit(epochs: readonly FinalRow[], sets: readonly StoredSet[]): Promise<void> {
    let [last, gaps] = [this.#head.height, this.#gaps]
    for (const { height, recovery } of epochs) {
      const isInOrder = recovery === undefined ? height === last + 1 : height > last && epochs.length === 1
      if (!isInOrder) throw outOfOrder(`epoch ${height} after ${last}`)
      if (recovery !== undefined) gaps = gaps.with({ after: last, height })
      last = height
    }
    const { height, value } = epochs.at(-1)!
    const gone = await this.#deletions(
      this.#keep === 0 ? undefined : await this.#surplus(gaps.back(height, this.#keep - 1)),
    )
    if (height > this.#head.height + 1) gone.states.push(...this.#oldStateAt(this.#head.height))
    this.#first = gaps.atOrAfter(this.#first)
    const oldest = Math.max(this.#head.oldest, this.#first)
    await this.#write({ ...this.#head, height, value, oldest }, epochs, sets, gone, gaps)
  }

  /**
   * Continues the chain at a later epoch that the caller trusts. Earlier epochs stay until they are due for pruning.
   *
   * @param before - the encoded state before the epoch
   * @throws {CodedError} E_MESH_STORE_ORDER when it is not ahead of what is here
   */
  async install(
    epoch: FinalRow,
    sets: readonly StoredSet[],
    trust: ChainHead['trust'] = 'checkpoint',
    before?: Uint8Array,
  ): Promise<void> {
    const { height, value } = epoch
    if (height <= this.#head.height) throw outOfOrder(`a checkpoint at ${height} after ${this.#head.height}`)
    const gone = await this.#deletions()
    if (before !== undefined) gone.states.push(byHeight(height - 1, before))
    this.#recent.clear()
    this.#earlier = undefined
    await this.#write({ ...this.#head, height, value, oldest: height, trust }, [epoch], sets, gone, this.#gaps)
  }

  /** Writes the head once more at shutdown, so that damage to the last epoch is not mistaken for a torn write. */
  async finish(): Promise<void> {
    // Wait for a pending commit, or this write would replace its head with an older one.
    await this.#writing.catch(() => undefined)
    this.#head = { ...this.#head, sequence: this.#head.sequence + 1 }
    await this.#store.meta.batch(this.#store.writes(this.#head))
  }

  async #write(
    head: ChainHead,
    epochs: readonly FinalRow[],
    sets: readonly StoredSet[],
    gone: Deletions,
    gaps: Gaps,
  ): Promise<void> {
    const next = { ...head, sequence: this.#head.sequence + 1 }
    const before = await this.#trimmed(epochs[0]!.height - 1, head)
    const certificates = [...before, ...epochs]
    const states = epochs.filter(({ height }) => height >= head.height - 1 || height % STATE_EVERY === 0)
    const { rows } = gone
    const recoveries = epochs.flatMap(({ height, recovery }) =>
      recovery === undefined ? [] : [byHeight(height, Buffer.concat([heightKey(this.#head.height), recovery]))],
    )
    const parts = [
      { sublevel: this.#blocks, writes: [...rows, ...epochs.map(({ height, block }) => byHeight(height, block))] },
      {
        sublevel: this.#certificates,
        writes: [...rows, ...certificates.map(({ height, certificate }) => byHeight(height, certificate))],
      },
      { sublevel: this.#values, writes: [...rows, ...epochs.map(({ height, value }) => byHeight(height, value))] },
      {
        sublevel: this.#heights,
        writes: [...gone.heights, ...epochs.map(({ height, value }) => putOf(value, heightKey(height)))],
      },
      {
        sublevel: this.#states,
        writes: [...rows, ...gone.states, ...states.map(({ height, state }) => byHeight(height, state))],
      },
      ...gone.landmarks,
      { sublevel: this.#sets, writes: sets.map(({ cid, bytes }) => putOf(cid, bytes)) },
      { sublevel: this.#recoveries, writes: recoveries },
      { sublevel: this.#proposals, writes: gone.proposals },
      { sublevel: this.#store.meta, writes: this.#store.writes(next) },
    ]
    const sync = !this.#init.isFollower || epochs.some(({ isRoutine }) => !isRoutine)
    await this.#init.database.batch(parts, { sync })
    this.#head = next
    this.#gaps = gaps
    for (const { height, value, block, certificate } of certificates) {
      this.#recent.put(height, { value, block, certificate })
    }
  }

  /** Trims the certificate of the previous head, because the next epoch carries the removed part. */
  async #trimmed(height: number, { oldest }: ChainHead): Promise<(StoredEpoch & { height: number })[]> {
    const epoch = oldest <= height ? await this.epoch(height) : undefined
    return epoch === undefined ? [] : [{ ...epoch, height, certificate: this.#init.trim(epoch.certificate) }]
  }

  /**
   * Finds the epochs beyond the limit. Those before a skip are counted, because heights do not tell how many are stored.
   *
   * @param from - the first height to keep if nothing was skipped
   */
  async #surplus(from: number): Promise<{ end: number; most: number }> {
    const { oldest, height } = this.#head
    if (from >= oldest || this.#first >= oldest) return { end: Math.min(from, height + 1), most: PRUNED_PER_BATCH }
    if (this.#earlier === undefined) {
      this.#earlier = 0
      for await (const _ of this.#values.keys({ gte: heightKey(this.#first), lt: heightKey(oldest) })) this.#earlier++
    }
    const most = Math.max(0, Math.min(PRUNED_PER_BATCH, this.#earlier - (oldest - from)))
    this.#earlier -= most
    return { end: oldest, most }
  }

  /** Returns the deletions for at most so many epochs before `end`, and for the proposals of the height that was just decided. */
  async #deletions({ end, most } = { end: 0, most: 0 }): Promise<Deletions> {
    const gone: Deletions = { rows: [], heights: [], states: [], proposals: [], landmarks: [] }
    for (; this.#first < end && gone.rows.length < most; this.#first = await this.firstFrom(this.#first + 1)) {
      const height = this.#first
      const block = await this.#blocks.get(heightKey(height))
      const certificateOf = () => this.#certificates.get(heightKey(height))
      if (block !== undefined) gone.landmarks.push(...(await this.landmarks.keep(height, block, certificateOf)))
      const value = await this.#values.get(heightKey(height))
      gone.rows.push(...removalsOf([height]))
      if (value !== undefined) gone.heights.push({ type: 'del', key: value })
    }
    gone.states.push(...this.#oldStateAt(this.#head.height - 1))
    for (const key of this.#proposed.splice(0)) gone.proposals.push({ type: 'del', key })
    return gone
  }

  /** Deletes a state that is no longer among the last two, unless later states are computed from it. */
  #oldStateAt(height: number): Write[] {
    return height % STATE_EVERY === 0 || (height > 1 && height === this.#head.oldest) ? [] : removalsOf([height])
  }

  async #open(): Promise<void> {
    const found = await this.#store.read()
    const { keepIfNew } = this.#init
    if (keepIfNew !== undefined && found === undefined) await this.#trust.put(BOUNDED, Uint8Array.of(1))
    if (keepIfNew !== undefined && (await this.#trust.get(BOUNDED)) !== undefined) this.#keep = keepIfNew
    if (found !== undefined) {
      this.#head = found
      this.#first = await this.firstFrom(1)
      this.#isUnconfirmed = (await this.#trust.get(UNCONFIRMED))?.[0] === 1
      await this.landmarks.open()
      for await (const key of this.#proposals.keys()) this.#proposed.push(key)
      for await (const [key, row] of this.#recoveries.entries())
        this.#gaps = this.#gaps.with({ after: heightOfKey(row), height: heightOfKey(key) })
      return proveChain(this, this.#values)
    }
    for (const rows of [this.#blocks, this.#values, this.#heights, this.#states]) {
      for await (const _ of rows.keys({ limit: 1 })) throw damagedChain('it has epochs and no head')
    }
    await this.#store.meta.batch(this.#store.create(EMPTY_CHAIN))
  }
}

interface Deletions {
  /** The deletions for every sublevel that is keyed by height. */
  rows: Write[]
  heights: Write[]
  states: Write[]
  proposals: Write[]
  landmarks: { sublevel: Sublevel; writes: Write[] }[]
}

function outOfOrder(what: string): CodedError {
  return new CodedError('E_MESH_STORE_ORDER', `the store of epochs was given data that does not continue it: ${what}`, {
    hint: 'this is a bug in kairos; nothing was written',
  })
}

function putOf(key: Uint8Array, value: Uint8Array): Write {
  return { type: 'put', key, value }
}

function byHeight(height: number, value: Uint8Array): Write {
  return putOf(heightKey(height), value)
}

function removalsOf(heights: readonly number[]): Write[] {
  return heights.filter((height) => height > 0).map((height) => ({ type: 'del', key: heightKey(height) }))
}

/**
 * Checks that the first and the last epoch are stored, and that no recent epoch is missing.
 *
 * @param values - maps heights to CIDs
 * @throws {CodedError} E_MESH_STORE_DAMAGED
 */
async function proveChain(kept: ChainStore, values: Sublevel): Promise<void> {
  const { height, value, oldest } = kept.head
  if (height === 0) return proveEmpty(values)
  const [state, epoch, first] = await Promise.all([kept.stateAt(height), kept.epoch(height), kept.epoch(oldest)])
  if (epoch === undefined || first === undefined) throw damagedChain(`an epoch of ${oldest} to ${height} is missing`)
  if (state === undefined) throw damagedChain(`the state of epoch ${height} is missing`)
  if (!Buffer.from(epoch.value).equals(value)) {
    throw damagedChain(`epoch ${height} is ${CID.decode(epoch.value)}, but ${CID.decode(value)} was written`)
  }
  if ((await kept.heightOf(value)) !== height) throw damagedChain(`the head ${CID.decode(value)} has no height`)
  let expected = Math.max(oldest, kept.gaps.back(height, CHECKED_AT_START))
  for await (const key of values.keys({ gte: heightKey(expected) })) {
    if (heightOfKey(key) !== expected) throw damagedChain(`there is no epoch ${expected}`)
    expected = kept.gaps.atOrAfter(expected + 1)
  }
  if (expected !== height + 1) throw damagedChain(`it ends at epoch ${expected - 1}, but epoch ${height} was written`)
}

async function proveEmpty(values: Sublevel): Promise<void> {
  for await (const key of values.keys({ limit: 1 })) {
    throw damagedChain(`there is an epoch ${heightOfKey(key)} after its end at 0`)
  }
}
