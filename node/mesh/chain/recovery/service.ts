import type { PeerId } from '@libp2p/interface'
import { generationOf, memberChangedBy, memberOf } from '../../../../consensus/cell-state/index.ts'
import {
  openRecovery,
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
import {
  distrustsOwnCell,
  hasDiverged,
  isAcross,
  isBeginning,
  isCurrent,
  isStalled,
  mayBePresent,
  mayHaveStrayed,
  maySupply,
  type Told,
} from '../../../../consensus/chain/participation/machine.ts'
import type { Participant } from '../../../../consensus/chain/participation/participant.ts'
import type { Contacts } from '../../../../consensus/chain/participation/types.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { strictKeyOf } from '../../../../protocols/admission/index.ts'
import { MAX_FOLLOWED, RecoveryWire } from '../../../../protocols/recovery/index.ts'
import { sign } from '../../../../protocols/shared/signature.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { LocalChain } from '../epochs/local-chain.ts'
import { isFellow } from '../../membership/index.ts'
import { epochSources } from '../epoch-sources.ts'
import { peerIdOf, peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { syncClient } from '../sync/sync.ts'
import type { ChainServiceInit } from '../types.ts'
import { Task } from '../../../base/host/task.ts'
import { writeMemory } from './memory-file.ts'
import { entryOf } from './own-cell.ts'
import { Splits } from './splits.ts'

const PLEDGED_ROUND_MS = 500
const TOLD_ROUND_MS = 1_000

export interface ChainRecoveryInit extends ChainServiceInit {
  localChain: LocalChain
  epochs: EpochPorts
  memory: RecoveryMemory
  participant: Participant
  follow: (recovery: Recovery) => Promise<void>
}

/** Connects the `Recoverer` to this node's disk, cell and peers. It runs no timer while the chain needs no recovery. */
export class ChainRecovery {
  readonly recoverer: Recoverer
  readonly splits: Splits
  readonly #init: ChainRecoveryInit
  readonly #wire: RecoveryWire
  readonly #cell: string
  readonly #stopped = new AbortController()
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
    this.splits = new Splits({
      cell: this.#cell,
      state: () => localChain.state,
      told: () => recoverer.told,
      fetch: async ({ by, height }) => {
        const peer = peerOf(by.key)
        const bytes = libp2p.getConnections(peer).length > 0 ? await this.#wire.fetch(peer, height) : undefined
        return bytes && openRecovery(localChain.state.mesh, bytes, init.epochs)?.statement.state
      },
    })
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
    const { localChain, cell, participant } = this.#init
    const wake = (): void => {
      participant.refresh()
      this.wake()
    }
    const onKeys = (keys: readonly string[]): void =>
      void (keys.some((key) => memberChangedBy(key) !== undefined) && wake())
    this.#ends = [localChain.onFinal(() => this.wake()), ...(cell === undefined ? [] : [cell.subscribe(onKeys, wake)])]
    await this.#wire.start()
    this.#rounds.start()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    for (const end of this.#ends.splice(0)) end()
    await Promise.all([this.#rounds.stop(), this.#wire.stop()])
    await this.recoverer.settled()
  }

  /** Connected nodes that can have this node's next epoch. */
  epochSources(): PeerId[] {
    const { state, facts } = this.#init.participant
    const [told, isSetAside] = [this.#told, this.#selectSetAside()]
    return epochSources(this.#init).filter(
      (peer) =>
        !isSetAside(peer.toString()) &&
        !this.recoverer.hasStrayed(peer.publicKey!.raw) &&
        maySupply(state, facts, told, peer.toString()),
    )
  }

  /** @returns a test for the nodes whose chain this node has given up */
  #selectSetAside(): (peerId: string) => boolean {
    const { participant, membership } = this.#init
    const isDistrusted = distrustsOwnCell(participant.state, participant.facts, this.#readContacts())
    return (peerId) => isDistrusted && membership.member(peerId)?.cell === this.#cell
  }

  #readContacts(): Contacts {
    const { libp2p, membership, localChain } = this.#init
    const { all } = membership.verifier.carried
    const connected = libp2p.getPeers().map((peer) => membership.member(peer))
    return {
      lines: all.map(({ cell, checkpoint = '0' }) => ({ cell, height: Number.parseInt(checkpoint) })),
      removed: localChain.recoveries.flatMap(({ statement }) => statement.record.removed),
      present: connected.flatMap((member) => (member?.role === 'full' ? member.cell : [])),
    }
  }

  isAcross(peerId: string): boolean {
    return isAcross(this.#init.participant.facts, this.#told, peerId)
  }

  /** Asks a peer whether it follows a recovery, because its epochs do not continue those here. */
  ask(peer: PeerId): void {
    void this.#wire.exchange(peer)
  }

  /** Passes a verdict on, unless the machine finds that this node has strayed from its cell. */
  judgeSource(peer: PeerId, verdict: Parameters<ChainRecoveryInit['judge']>[1]): void {
    const [{ judge, localChain, participant, membership }, id] = [this.#init, peer.toString()]
    const { height } = localChain.state
    const isOfCell = isFellow(membership.self, membership.member(id))
    if (verdict.kind !== 'reject' || !mayHaveStrayed(participant.facts) || !isOfCell) return judge(peer, verdict)
    // The other half of a split cell has its own history. A ban would keep the owner from joining the halves again.
    if (!this.isFellow(id)) return
    void this.#wire.exchange(peer).then(() => {
      participant.hint({ type: 'diverged', id, height })
      if (!hasDiverged(participant.state, id, height) && !this.#stopped.signal.aborted) judge(peer, verdict)
    })
  }

  /** Exchanges statuses with all connected members. */
  async survey(): Promise<void> {
    const { libp2p, membership } = this.#init
    const peers = libp2p.getPeers().filter((peer) => membership.member(peer) !== undefined)
    await Promise.all(peers.map((peer) => this.#wire.exchange(peer)))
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
    await this.#init.participant.send({ type: 'changed' })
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
    // Two histories of a cell can each recover the chain at the same height, so only the value identifies a recovery.
    const { recoveries } = this.#init.localChain
    const shared = standing.followed.findLast(({ value }) =>
      recoveries.some(({ statement }) => equalBytes(statement.block.value, value)),
    )
    const [id, recoveredAt] = [peer.toString(), shared?.height ?? 0]
    if (this.isFellow(id)) this.#init.participant.hint({ type: 'fellow', id, recoveredAt })
    this.splits.check().catch(this.#init.onFatal)
    this.wake()
  }

  get #told(): Told {
    const { told, accepted } = this.recoverer
    return {
      recoveries: told.map(({ by, after }) => ({ id: peerIdOf(by.key), after })),
      isAccepted: accepted.length > 0,
    }
  }

  #speaksForCell({ key }: RecoveryPeer): boolean {
    return !isBeginning(this.#init.participant.facts) && this.isFellow(peerIdOf(key))
  }

  /** Asks the peer for its recoveries first, because this node may be able to follow them. */
  async maySkipTo(peer: PeerId, state: MeshState, restsOnCheckpoint: boolean): Promise<boolean> {
    await this.#wire.exchange(peer)
    const { participant, localChain } = this.#init
    const isGiven = (participant.state.given?.height ?? 0) > localChain.state.height
    return this.recoverer.maySkipTo(strictKeyOf(peer), state, restsOnCheckpoint && isGiven)
  }

  /** Whether the peer is a full node of this node's cell. */
  isFellow(peerId: string): boolean {
    const { membership, cell } = this.#init
    if (!isFellow(membership.self, membership.member(peerId))) return false
    return cell === undefined || (memberOf(cell.tree, peerId)?.status ?? 'removed') !== 'removed'
  }

  async #isCurrent(upTo: number | undefined): Promise<boolean> {
    const { libp2p, participant } = this.#init
    const client = syncClient(libp2p)
    const asked = this.epochSources().map((peer) => client.head(peer, this.#stopped.signal).catch(() => undefined))
    const claims = (await Promise.all(asked)).filter((head) => head !== undefined)
    if (this.#stopped.signal.aborted) return false
    participant.hint({ type: 'claims', claims, upTo })
    return isCurrent(participant.state, participant.facts, claims, upTo)
  }

  #ports(): RecovererPorts {
    const { localChain, cell, privateKey, directory, epochs, participant, follow } = this.#init
    const { facts } = participant
    const { key } = facts.self
    return {
      self: facts.self,
      checkpoint: facts.configured,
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
      isDue: () => facts.ownRecovery === 'due',
      speaksForCell: (peer) => this.#speaksForCell(peer),
      isDistrusted: ({ key, cell }) =>
        this.#init.membership.isRevoked(peerIdOf(key), cell) || this.#selectSetAside()(peerIdOf(key)),
      // A node that is no member of its cell signs nothing, so it goes wherever that cell goes.
      ...(cell && {
        mayBePresent: (name: string) => mayBePresent(participant.state, facts, this.#readContacts(), name),
      }),
      isStalled: () => isStalled(facts),
      isCurrent: (upTo) => this.#isCurrent(upTo),
      save: (memory) => writeMemory(directory, memory),
      votedHeight: () => localChain.wal?.height ?? 0,
      async stopVoting() {
        await participant.send({ type: 'pledging' })
        const { wal, state } = localChain
        return wal === undefined || wal.height <= state.height ? [] : precommittedIn(await wal.read(wal.height), key)
      },
      resumeVoting: async () => void (await participant.send({ type: 'released' })),
      voteFrom: (height) => localChain.wal!.append(height, []),
      sign: (domain, body) => sign(privateKey, domain, body),
      fetch: (peer, height) => this.#wire.fetch(peerOf(peer.key), height),
      follow,
    }
  }
}
