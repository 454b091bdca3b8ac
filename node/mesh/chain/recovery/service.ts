import type { PeerId } from '@libp2p/interface'
import { generationOf, memberChangedBy, memberOf } from '../../../../consensus/cell-state/index.ts'
import {
  precommittedIn,
  Recoverer,
  type EpochPorts,
  type MeshState,
  type RecovererPorts,
  type Recovery,
  type RecoveryMemory,
  type RecoveryPeer,
  type RecoveryStatus,
} from '../../../../consensus/chain/index.ts'
import { parseCheckpoint } from '../../../../consensus/light/text.ts'
import { strictKeyOf } from '../../../../protocols/admission/index.ts'
import { MAX_FOLLOWED, RecoveryWire } from '../../../../protocols/recovery/index.ts'
import { sign } from '../../../../protocols/shared/signature.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { LocalChain } from '../epochs/local-chain.ts'
import { waitMsOf } from '../reports/hear-others.ts'
import { epochSources } from '../epoch-sources.ts'
import type { ChainPace } from '../pace.ts'
import { peerIdOf, peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { syncClient } from '../sync/sync.ts'
import type { ChainServiceInit } from '../types.ts'
import type { Validating } from '../validating.ts'
import { Task } from '../../../base/host/task.ts'
import { writeMemory } from './memory-file.ts'
import { entryOf, mayHaveOtherOperators, needsRecovery } from './own-cell.ts'

const PLEDGED_ROUND_MS = 500
const TOLD_ROUND_MS = 1_000
/** A peer that says it has later epochs, and gives none for this long, no longer holds up a recovery. */
const NO_PROGRESS_MS = 15_000
/** Added to two missed signs of life: after this silence the chain counts as stalled. */
const STALL_MARGIN_MS = 5_000

export interface ChainRecoveryInit extends ChainServiceInit {
  localChain: LocalChain
  epochs: EpochPorts
  pace: Pick<ChainPace, 'silenceMs' | 'signEveryMs'>
  memory: RecoveryMemory
  validating: () => Validating | undefined
  /** Whether the node is still looking for the epoch of `mesh.checkpoint`. */
  isBeginning: () => boolean
  /** Whether the node has a checkpoint of a later epoch, which may lie beyond a recovery. */
  hasCheckpoint: () => boolean
  /** Other nodes have the epochs before this height. */
  onBehind: (height: number) => void
  follow: (recovery: Recovery) => Promise<void>
}

/** Connects the `Recoverer` to this node's disk, cell and peers. It runs no timer while the chain needs no recovery. */
export class ChainRecovery {
  readonly recoverer: Recoverer
  readonly #init: ChainRecoveryInit
  readonly #wire: RecoveryWire
  readonly #cell: string
  readonly #stopped = new AbortController()
  readonly #startedAt = performance.now()
  /** When this node first saw that a peer is ahead of its present height. */
  #behindSince: { readonly height: number; readonly at: number } | undefined
  readonly #rounds: Task
  /** Whether the recoverer has taken the step with which each series of rounds begins. */
  #hasBegun = false
  #ends: (() => void)[] = []

  constructor(init: ChainRecoveryInit) {
    const { libp2p, membership, localChain, judge } = init
    this.#init = init
    this.#cell = membership.self.cell
    this.recoverer = new Recoverer(this.#ports(), init.memory)
    const { recoverer } = this
    this.#rounds = new Task(
      {
        name: 'recover the chain',
        get everyMs() {
          return recoverer.without === undefined ? TOLD_ROUND_MS : PLEDGED_ROUND_MS
        },
        isPunctual: true,
        run: () => this.#run().catch(init.onFatal),
        isNeeded: () => recoverer.isActive,
      },
      init.scheduler,
    )
    this.#wire = new RecoveryWire({
      libp2p,
      isMember: (peer) => membership.member(peer) !== undefined,
      standing: () => this.recoverer.standing,
      onStatus: (peer, standing) => this.#hear(peer, standing),
      recovery: (height) => localChain.recoveries.find(({ certificate }) => certificate.height === height)?.bytes,
      judge,
    })
  }

  async start(): Promise<void> {
    const { localChain, cell } = this.#init
    const wake = (): void => this.wake()
    const onKeys = (keys: readonly string[]): void =>
      void (keys.some((key) => memberChangedBy(key) !== undefined) && wake())
    this.#ends = [localChain.onFinal(wake), ...(cell === undefined ? [] : [cell.subscribe(onKeys, wake)])]
    await this.#wire.start()
    this.#rounds.start()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    for (const end of this.#ends.splice(0)) end()
    await Promise.all([this.#rounds.stop(), this.#wire.stop()])
    await this.recoverer.settled()
  }

  /** Whether this node takes part in a recovery that is not complete yet. */
  get isUnderWay(): boolean {
    return this.recoverer.without !== undefined
  }

  get mayVote(): boolean {
    return !this.isUnderWay && !this.#needsRecovery
  }

  /** How long the chain has given no sign of life here, ms. */
  get silenceMs(): number {
    return this.#init.pace.silenceMs
  }

  /** The longest silence of a healthy chain, ms. */
  get signEveryMs(): number {
    return this.#init.pace.signEveryMs
  }

  get isStalled(): boolean {
    return this.silenceMs > 2 * this.signEveryMs + STALL_MARGIN_MS
  }

  /** Whether the chain of a single operator needs a recovery that the cell does not start by itself. */
  get isUndecided(): boolean {
    const { cell, localChain } = this.#init
    return this.#needsRecovery && mayHaveOtherOperators(this.#cell, cell!.tree, localChain.state)
  }

  /** Connected nodes that can have this node's next epoch: not those that are across a recovery from it. */
  epochSources(): PeerId[] {
    const all = epochSources(this.#init)
    const { told, accepted } = this.recoverer
    if (told.length === 0 || (accepted.length === 0 && this.#init.hasCheckpoint())) return all
    const across = this.across()
    // A node that is about to follow a recovery takes no epochs from peers that may have continued the old chain. A
    // member of an operator does take them, or one stolen node of its cell could starve it until it follows.
    const isOpen = accepted.length === 0 || this.recoverer.isRecordedMember
    const allowed = isOpen ? undefined : new Set(told.map(({ by }) => peerIdOf(by.key)))
    return all.filter((peer) => !across.has(peer.toString()) && allowed?.has(peer.toString()) !== false)
  }

  /** The ids of the peers that follow a recovery at which the epochs here end. */
  across(): Set<string> {
    const { height } = this.#init.localChain.state
    return new Set(this.recoverer.told.filter(({ after }) => height >= after).map(({ by }) => peerIdOf(by.key)))
  }

  /** Asks a peer whether it follows a recovery, because its epochs do not continue those here. */
  ask(peer: PeerId): void {
    void this.#wire.exchange(peer)
  }

  /** Exchanges statuses with all connected members. @returns those whose release knows no recoveries */
  async survey(): Promise<PeerId[]> {
    const { libp2p, membership } = this.#init
    const peers = libp2p.getPeers().filter((peer) => membership.member(peer) !== undefined)
    const results = await Promise.all(peers.map((peer) => this.#wire.exchange(peer)))
    return peers.filter((_, at) => results[at] === 'outdated')
  }

  /** Starts the rounds if there is something to do. */
  wake(): void {
    if (this.recoverer.isActive) this.#rounds.resume(0)
  }

  /** Runs one round: asks the other nodes for their state, and acts on the answers. */
  async round(): Promise<void> {
    const { libp2p, membership } = this.#init
    const { without } = this.recoverer
    const isAsked = (peer: PeerId): boolean => {
      const { role, cell } = membership.member(peer) ?? {}
      return role === 'full' && (without === undefined ? cell === this.#cell : !without.includes(cell!))
    }
    const peers = libp2p.getPeers().filter(isAsked)
    await Promise.all(peers.map((peer) => this.#wire.exchange(peer)))
    if (!this.#stopped.signal.aborted) await this.recoverer.step()
  }

  async #run(): Promise<void> {
    if (!this.#hasBegun && this.recoverer.isActive) await this.recoverer.step()
    if (!this.#stopped.signal.aborted && this.recoverer.isActive) await this.round()
    this.#hasBegun = this.recoverer.isActive
  }

  #hear(peer: PeerId, standing: RecoveryStatus): void {
    const member = this.#init.membership.member(peer)
    if (member?.role !== 'full' && member?.role !== 'witness') return
    const told = member.role === 'full' ? standing : { ...standing, request: null, pledge: null }
    this.recoverer.hear({ key: strictKeyOf(peer), cell: member.cell }, told)
    this.wake()
  }

  get #needsRecovery(): boolean {
    const { cell, localChain } = this.#init
    return cell !== undefined && needsRecovery(this.#cell, cell.tree, localChain.state)
  }

  #speaksForCell({ key }: RecoveryPeer): boolean {
    return !this.#init.isBeginning() && this.isFellow(peerIdOf(key))
  }

  /** Whether this node may skip to a state that lies beyond a recovery. If it can follow the recovery, it does that first. */
  async maySkipTo(peer: PeerId, { operators }: MeshState): Promise<boolean> {
    const { cell } = this.#init
    await this.#wire.exchange(peer)
    const { generation = 0 } = operators.find((operator) => operator.cell === this.#cell) ?? {}
    const isSuperseded = cell !== undefined && generation > (generationOf(cell.tree)?.number ?? 0)
    return this.recoverer.accepted.length === 0 && !isSuperseded
  }

  /** Whether the peer is a full node of this node's cell. */
  isFellow(peerId: string): boolean {
    const { membership, cell } = this.#init
    const member = membership.member(peerId)
    if (member?.role !== 'full' || member.cell !== this.#cell) return false
    return cell === undefined || (memberOf(cell.tree, peerId)?.status ?? 'removed') !== 'removed'
  }

  async #isCurrent(upTo: number | undefined): Promise<boolean> {
    const { libp2p, localChain, onBehind, isBeginning } = this.#init
    // A node that begins at a checkpoint takes no earlier epochs.
    if (isBeginning()) return upTo !== undefined
    const client = syncClient(libp2p)
    const asked = this.epochSources().map((peer) => client.head(peer, this.#stopped.signal).catch(() => undefined))
    const heads = (await Promise.all(asked)).filter((head) => head !== undefined)
    if (this.#stopped.signal.aborted) return false
    if (heads.length === 0) return upTo !== undefined || performance.now() - this.#startedAt >= this.#waitMs
    const { height } = localChain.state
    const ahead = heads.filter((head) => head.height > height && (upTo === undefined || head.lowest <= height + 1))
    if (ahead.length === 0) return true
    onBehind(Math.max(...ahead.map((head) => head.height)) + 1)
    if (this.#behindSince?.height !== height) this.#behindSince = { height, at: performance.now() }
    return performance.now() - this.#behindSince.at > NO_PROGRESS_MS
  }

  /** A node that has just started waits for others to connect, because they may have later epochs. */
  get #waitMs(): number {
    const { localChain, knowsPeers, membership } = this.#init
    const genesisAgeMs = (this.#init.system ?? machineTime)() - membership.genesis.created
    return waitMsOf({ height: localChain.state.height, validators: 1, knowsPeers, genesisAgeMs })
  }

  #ports(): RecovererPorts {
    const { localChain, cell, privateKey, directory, config, epochs, validating, follow, onBehind } = this.#init
    const key = privateKey.publicKey.raw
    return {
      self: { key, cell: this.#cell },
      checkpoint: config.checkpoint === undefined ? undefined : parseCheckpoint(config.checkpoint),
      epochs,
      state: () => localChain.state,
      followed: () =>
        localChain.recoveries.slice(-MAX_FOLLOWED).map(
          ({
            statement: {
              record: { height, after },
              block,
            },
          }) => ({ height, after, value: block.value }),
        ),
      now: this.#init.system ?? machineTime,
      epochTime: this.#init.now,
      elapsed: () => performance.now(),
      entry: (without) => cell && entryOf(this.#cell, cell.tree, localChain.state, without),
      generation: () => cell && (generationOf(cell.tree)?.number ?? 0),
      isDue: () => this.#needsRecovery && !this.isUndecided,
      speaksForCell: (peer) => this.#speaksForCell(peer),
      isStalled: () => this.isStalled,
      isCurrent: (upTo) => this.#isCurrent(upTo),
      save: (memory) => writeMemory(directory, memory),
      votedHeight: () => localChain.wal?.height ?? 0,
      async stopVoting() {
        await validating()?.hold()
        const { wal, state } = localChain
        // The others may go on without this node, so it begins to follow them.
        onBehind(state.height + 2)
        return wal === undefined || wal.height <= state.height ? [] : precommittedIn(await wal.read(wal.height), key)
      },
      resumeVoting: async () => validating()?.resume(),
      voteFrom: (height) => localChain.wal!.append(height, []),
      sign: (domain, body) => sign(privateKey, domain, body),
      fetch: (peer, height) => this.#wire.fetch(peerOf(peer.key), height),
      follow,
    }
  }
}
