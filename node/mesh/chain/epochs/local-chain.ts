import {
  blockCodec,
  certificateCodec,
  cidOfSet,
  EpochApplication,
  genesisState,
  openRecovery,
  plain,
  stateCodec,
  validatorsCodec,
  type ApplicationInit,
  type EpochPorts,
  type EpochStore,
  type FinalEpoch,
  type MeshState,
  type Recovery,
} from '../../../../consensus/chain/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import type { Validator } from '../../../../consensus/bft/index.ts'
import type { Genesis } from '../../../../protocols/admission/index.ts'
import { codeOf, messageOf, type CodedError } from '../../../../protocols/shared/errors.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { damagedChain, type ChainHead, type ChainStore, type StoredEpoch } from '../chain.ts'
import type { Beginning } from '../checkpoint.ts'
import { openMeshStores, type MeshStores } from '../open.ts'
import type { MeshWal } from '../wal.ts'

export interface LocalChainInit {
  directory: string
  genesis: Genesis
  meshId: string
  /** CID bytes of the genesis */
  mesh: Uint8Array
  peerId: string
  keep: number
  keepIfNew?: number | undefined
  now: () => number
  isValidator: boolean
  /** Whether this node neither votes on epochs nor serves them. */
  isFollower?: boolean
  ports: EpochPorts
  fetchReports: ApplicationInit['fetchReports']
  onFatal: (error: CodedError) => void
  log: Log
}

type OnFinal = (final: FinalEpoch, state: MeshState) => void

/** The final epochs on this node, decided here or synced, and the state after them. */
export class LocalChain {
  readonly #init: LocalChainInit
  readonly #application: EpochApplication
  readonly #stores: MeshStores
  readonly #listeners = new Set<OnFinal>()
  readonly #log: Log
  /** CIDs of the sets that are known to be stored. */
  #stored: Uint8Array[] = []
  #recoveries: readonly Recovery[] = []

  private constructor(init: LocalChainInit, stores: MeshStores, at: Place) {
    this.#init = init
    this.#stores = stores
    this.#log = init.log
    this.#application = this.#applicationAt(at)
  }

  /** @throws {CodedError} as {@link openMeshStores} */
  static async open(init: LocalChainInit): Promise<LocalChain> {
    const firstVote = async (chain: ChainStore) => firstVoteAfter((await lastOf(chain, init)).state)
    const stores = await openMeshStores({ ...init, trim, firstVote })
    try {
      const localChain = new LocalChain(init, stores, await lastOf(stores.chain, init))
      localChain.#recoveries = await recoveriesOf(stores.chain, init)
      return localChain
    } catch (error) {
      await stores.close()
      throw error
    }
  }

  get application(): EpochApplication {
    return this.#application
  }

  get chain(): ChainStore {
    return this.#stores.chain
  }

  get wal(): MeshWal | undefined {
    return this.#stores.wal
  }

  get state(): MeshState {
    return this.application.state
  }

  /** The recoveries that this node has followed, oldest first. */
  get recoveries(): readonly Recovery[] {
    return this.#recoveries
  }

  /** Continues after a recovery epoch. Neither the driver nor the follower may be running. */
  async recover(recovery: Recovery): Promise<void> {
    // Listeners of the epoch must already find the recovery in this list. If the write fails, the node stops.
    this.#recoveries = [...this.#recoveries, recovery]
    await this.#application.recover(recovery)
  }

  /** @returns undefined when it is not final here, or no longer kept */
  async final(height: number): Promise<FinalEpoch | undefined> {
    const stored = await this.chain.epoch(height)
    return (
      stored && { block: blockCodec.decode(stored.block), certificate: certificateCodec.decode(stored.certificate) }
    )
  }

  /** @returns the validator set with this CID; empty if it is not stored */
  async set(cid: Uint8Array): Promise<readonly Validator[]> {
    const bytes = await this.chain.set(cid)
    return bytes === undefined ? [] : validatorsCodec.decode(bytes)
  }

  /**
   * Calls the listener for each epoch in order, once it is durable.
   *
   * @returns a function that unsubscribes
   */
  onFinal(listener: OnFinal): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Continues at a later epoch that the caller trusts. Nothing else may be writing epochs. */
  async skipTo({ epoch, state, before }: Beginning, trust: ChainHead['trust']): Promise<void> {
    const sets = [state.lastValidators, state.validators].map(storedSet)
    await this.chain.install({ ...epoch, height: state.height, state: stateCodec.encode(state) }, sets, trust, before)
    const block = { value: epoch.value, bytes: epoch.block }
    this.#application.skipTo({ block, certificate: certificateCodec.decode(epoch.certificate) }, state)
  }

  /** @returns a valid block that was proposed for the next height */
  async proposal(value: Uint8Array): Promise<Uint8Array | undefined> {
    const carried = this.wal?.blockAfter(this.state.head)
    return carried !== undefined && equalBytes(carried.value, value) ? carried.bytes : this.chain.proposal(value)
  }

  close(): Promise<void> {
    return this.#stores.close()
  }

  #applicationAt(at: Place): EpochApplication {
    const { ports, fetchReports } = this.#init
    const onFinal: OnFinal = (final, state) => this.#tell(final, state)
    return new EpochApplication({ ...at, ports, fetchReports, store: this.#epochStore(), now: this.#init.now, onFinal })
  }

  #epochStore(): EpochStore {
    const { chain, wal } = this.#stores
    return {
      persist: async (value, bytes) => {
        if (this.state.validators.length > 1) wal?.noteSeen(this.state.height + 1, value, this.#init.now())
        if (wal?.carry(this.state.head, { value, bytes }) !== true) await chain.persist(value, bytes)
      },
      proposal: (value) => this.proposal(value),
      seenAt: (value) => wal?.seenAt(value),
      commit: async (epochs) => {
        const sets = new Set(epochs.flatMap((epoch) => epoch.sets))
        const unknown = [...sets].filter((set) => !this.#stored.some((cid) => equalBytes(cid, cidOfSet(set))))
        await chain.commit(epochs, unknown.map(storedSet))
        this.#stored = epochs.at(-1)!.sets.map(cidOfSet)
      },
    }
  }

  #tell(final: FinalEpoch, state: MeshState): void {
    for (const listener of this.#listeners) {
      try {
        listener(final, state)
      } catch (error) {
        this.#log.error('somebody did not take a final epoch', { height: state.height, code: codeOf(error) })
      }
    }
  }
}

type Place = Pick<ApplicationInit, 'state' | 'certificate'>

function storedSet(set: readonly Validator[]) {
  return { cid: cidOfSet(set), bytes: validatorsCodec.encode(set) }
}

async function lastOf(chain: ChainStore, { genesis, mesh }: LocalChainInit) {
  const { height, value } = chain.head
  const [bytes, epoch] = await Promise.all([chain.state(), chain.epoch(height)])
  if (bytes === undefined || epoch === undefined) return { state: genesisState(genesis, mesh), certificate: null }
  const { state, certificate } = read(bytes, epoch)
  if (state.height !== height || !equalBytes(state.head, value) || !equalBytes(state.mesh, mesh)) {
    throw damagedChain(`the stored state is not the state after epoch ${height}`)
  }
  return { state, certificate }
}

async function recoveriesOf(chain: ChainStore, { mesh, ports }: LocalChainInit): Promise<Recovery[]> {
  return (await chain.recoveries()).map((bytes) => {
    const recovery = openRecovery(mesh, bytes, ports)
    if (recovery === undefined) throw damagedChain('the statement of a recovery cannot be read')
    return recovery
  })
}

/**
 * Returns the first height at which a validator with a new log may vote. It may already have voted on the epoch after
 * its last one, so it skips that height. A sole validator cannot skip it, because nobody else could decide it.
 */
function firstVoteAfter({ height, validators }: MeshState): number {
  return height === 0 || validators.length === 1 ? 0 : height + 2
}

function read(state: Uint8Array, { certificate }: StoredEpoch) {
  try {
    return { state: stateCodec.decode(state), certificate: certificateCodec.decode(certificate) }
  } catch (error) {
    throw damagedChain(messageOf(error), error)
  }
}

/** Strips the vote extensions, because the next block carries them. */
function trim(certificate: Uint8Array): Uint8Array {
  return certificateCodec.encode(plain(certificateCodec.decode(certificate)))
}
