import { privateKeyFromRaw } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { defaultLogger } from '@libp2p/logger'
import { peerIdFromString } from '@libp2p/peer-id'
import { MemoryDatastore } from 'datastore-core'
import { blockCodec } from '../../../../../../consensus/chain/block-codec.ts'
import { SWITCH_VERSION } from '../../../../../../consensus/chain/sites.ts'
import { summariesIn } from '../../../../../../consensus/chain/summaries/summary.ts'
import type { MeshState } from '../../../../../../consensus/chain/types.ts'
import { parseCheckpoint } from '../../../../../../consensus/light/index.ts'
import { peerIdFromKey, type Member } from '../../../../../../protocols/admission/index.ts'
import { epochSources } from '../../../../../mesh/chain/epoch-sources.ts'
import { SummaryView } from '../../../../../sensing/coherence/summaries/view.ts'
import { createMembership, type Membership } from '../../../../../mesh/membership/membership.ts'
import { MeshRevocations } from '../../../../../mesh/membership/roster/revocations.ts'
import { createNetwork } from '../../../../../mesh/network/network.ts'
import type { Network, NetworkConfig } from '../../../../../mesh/network/types.ts'
import { AGAIN, Epochs, EVERY_MS } from './epochs.ts'
import { fetchFile } from './fetch.ts'
import type { LightEpoch, LightError, LightState } from './messages.ts'
import { readEpoch, values, writeEpoch, type Place } from './store.ts'
import { dialWebRtc } from './webrtc-dialer.ts'

/** The limit on connections. A browser needs only some members, and dials others on demand. */
const MAX_CONNECTIONS = 64
const STALE_PERIODS = 3
/** The penalty for a lie. A peer is banned at 80 points. */
const LIE_POINTS = 20
const MEET_MS = 10_000

/** A member of the mesh with the role `light`, made of the same parts as one on a machine of its own. */
export class LightNode {
  readonly #place: Place
  readonly #key: Ed25519PrivateKey
  readonly #membership: Membership
  readonly #summaries: SummaryView
  readonly #log = defaultLogger()
  readonly #stopped = new AbortController()
  #network!: Network
  #epochs!: Epochs
  /** The error with which the last peer turned this node away. */
  #refusal: LightError | undefined
  /** The mesh's state according to the newest verified epoch. */
  #mesh: MeshState | undefined
  /** The full nodes that this state names. A browser cannot reach each of them to see its certificate. */
  #named = new Map<string, Member>()

  private constructor(place: Place, revocations: MeshRevocations) {
    const { key, genesis, chain, name } = place
    this.#place = place
    this.#key = privateKeyFromRaw(key) as Ed25519PrivateKey
    this.#membership = createMembership({ privateKey: this.#key, genesis, chain, name, store: values, revocations })
    this.#summaries = new SummaryView({
      chain: () => this.#mesh!,
      member: (peerId) => this.#member(peerId),
      stalePeriods: STALE_PERIODS,
      now: () => performance.now(),
    })
  }

  /** @throws {CodedError} E_CERT_… where its membership has ended */
  static async start(place: Place, version: string): Promise<LightNode> {
    const node = new LightNode(place, await MeshRevocations.open(values))
    node.#network = await node.#createNetwork(version)
    node.#epochs = node.#createEpochs(await readEpoch())
    dialWebRtc(node.#network.libp2p, node.#stopped.signal)
    await node.#network.start()
    node.#epochs.start()
    return node
  }

  /** The parts with which a phone opens its folders. */
  get parts(): { network: Network; membership: Membership; key: Ed25519PrivateKey; mesh: MeshState | undefined } {
    return { network: this.#network, membership: this.#membership, key: this.#key, mesh: this.#mesh }
  }

  get state(): LightState {
    const { libp2p } = this.#network
    const connected = libp2p.getPeers().map((peer) => this.#membership.member(peer)?.name ?? peer.toString())
    return {
      name: this.#membership.self.name,
      peerId: libp2p.peerId.toString(),
      connected: connected.sort(),
      signals: this.#summaries.reports,
      epoch: this.#epochs.last ?? null,
      problem: this.#refusal ?? this.#epochs.problem ?? null,
    }
  }

  /** @throws {CodedError} as `fetchFile` */
  fetch(path: string): Promise<Blob> {
    return fetchFile(this.#network.libp2p, this.#membership, this.#log, path)
  }

  /**
   * Dials new addresses after the known peers have moved.
   * @throws {AggregateError} when nobody answers at these addresses
   */
  async meet(addresses: readonly string[]): Promise<void> {
    const signal = AbortSignal.timeout(MEET_MS)
    await Promise.any(addresses.map((address) => this.#network.connect(address, signal)))
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.#epochs.stop()
    await this.#network.stop()
  }

  #member(peerId: string): Member | undefined {
    return this.#membership.member(peerId) ?? this.#named.get(peerId)
  }

  #createNetwork(version: string): Promise<Network> {
    return createNetwork({
      privateKey: this.#key,
      membership: this.#membership,
      datastore: new MemoryDatastore(),
      store: values,
      role: 'light',
      config: { ...CONFIG, bootstrap: this.#place.bootstrap },
      topics: [],
      logger: this.#log,
      userAgent: `kairos/${version}`,
      version,
      // Without this, a validator of 0.9.0 would wait for the phone for ever before it agrees to version 9.
      heads: () => ({ switch: String(SWITCH_VERSION) }),
    })
  }

  #createEpochs(last: LightEpoch | undefined): Epochs {
    const { checkpoint } = this.#place
    const { libp2p } = this.#network
    const membership = this.#membership
    membership.addEventListener('refused', ({ detail: { side, code, message } }) => {
      if (side === 'remote') this.#refusal = { code, message: message.replace(/^\[\w+\] /, ''), hint: AGAIN }
    })
    membership.addEventListener('admitted', () => (this.#refusal = undefined))
    membership.addEventListener('revoked', ({ detail: { peerId } }) => {
      void libp2p.hangUp(peerIdFromString(peerId)).catch(() => undefined)
    })
    return new Epochs({
      libp2p,
      meshId: membership.meshId,
      epochSources: () => epochSources({ libp2p, membership }),
      isOfCell: (peer) => {
        const member = membership.member(peer)
        return member?.role === 'full' && member.cell === membership.self.cell
      },
      last,
      checkpoint: checkpoint === null ? undefined : parseCheckpoint(checkpoint),
      onVerified: (epoch, state, block) => {
        void writeEpoch(epoch)
        if (state === undefined) return
        this.#mesh = state
        this.#named = new Map(state.operators.flatMap(membersOf))
        membership.noteRecord(state)
        if (!state.summarised) return
        const { header, reports } = blockCodec.decode(block)
        this.#summaries.putFinal(header, summariesIn(state.mesh, reports), EVERY_MS)
      },
      onLie: (peer) => this.#network.penalise(peer.toString(), LIE_POINTS),
    })
  }
}

function membersOf({ cell, members }: MeshState['operators'][number]): [string, Member][] {
  return members.map(peerIdFromKey).map((peerId) => [peerId, { peerId, name: peerId, cell, role: 'full', rights: [] }])
}

const CONFIG: NetworkConfig = {
  listen: [],
  announce: [],
  bootstrap: [],
  mdns: false,
  allowRanges: [],
  maxConnections: MAX_CONNECTIONS,
  transport: 'noise',
  relay: { maxReservations: 0, maxDurationMs: 0, maxDataBytes: 0 },
}
