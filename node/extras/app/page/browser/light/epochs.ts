import type { Libp2p, PeerId } from '@libp2p/interface'
import { stateCodec } from '../../../../../../consensus/chain/state-codec.ts'
import type { MeshState } from '../../../../../../consensus/chain/types.ts'
import { decodeExport, readEpoch, readHop } from '../../../../../../consensus/light/file.ts'
import { isRecovery, unaccepted } from '../../../../../../consensus/light/recovery.ts'
import { parseCid, verifyExport, type Checkpoint } from '../../../../../../consensus/light/index.ts'
import { CodedError, codeOf } from '../../../../../../protocols/shared/errors.ts'
import { openStream } from '../../../../../../protocols/shared/open-stream.ts'
import { shuffled } from '../../../../../../protocols/shared/shuffled.ts'
import { askProof, createSyncClient, SYNC_PROTOCOL } from '../../../../../../protocols/sync/index.ts'
import type { LightEpoch, LightError } from './messages.ts'

/** An epoch can be a megabyte, so a fast chain is only sampled. */
export const EVERY_MS = 5000
/** An epoch that is this much older than the idle pace explains shows that the chain has halted here. */
const HALTED_MS = 60_000
/** The remedy for a browser that was removed from the mesh. */
export const AGAIN = 'leave the mesh here, and join again'
const BY_CELL = 'this browser catches up as soon as it reaches a full node of its own cell'
/** Codes that say that no path of signatures leads from the last verified epoch to the present. */
const NO_PATH = /^E_LIGHT_(TRUST_EXPIRED|NOT_KEPT|EXPORT_TOO_LARGE)$/
const HINTS: Readonly<Record<string, string>> = {
  E_LIGHT_TRUST_EXPIRED: BY_CELL,
  E_LIGHT_NOT_KEPT: BY_CELL,
  E_LIGHT_RECOVERY: 'this browser follows the recovery as soon as a full node of its own cell does',
}
/** Codes that only a lying peer can cause. */
const LIES = /^E_(FRAME_.*|SYNC_PROTOCOL|LIGHT_(FILE|MESH|CHAIN|CERTIFICATE|OVERLAP|CHECKPOINT))$/

export interface EpochsInit {
  libp2p: Libp2p
  meshId: string
  /** Connected members that keep epochs. */
  epochSources(): PeerId[]
  /** Whether the peer is a full node of this node's cell: only those are followed across a recovery or a long absence. */
  isOfCell(peer: PeerId): boolean
  /** Verified in an earlier run. */
  last: LightEpoch | undefined
  /** Where trust begins instead of at the genesis. */
  checkpoint: Checkpoint | undefined
  /** @param block - the encoded block of the epoch */
  onVerified(epoch: LightEpoch, state: MeshState | undefined, block: Uint8Array): void
  onLie(peer: PeerId, code: string): void
}

/** Verifies the newest epoch repeatedly: first from the genesis, and then from the last verified epoch. */
export class Epochs {
  last: LightEpoch | undefined
  /** Why no newer epoch could be verified; undefined if there is no problem. */
  problem: LightError | undefined
  readonly #init: EpochsInit
  #idleMs = 0
  readonly #mesh: Uint8Array | undefined
  readonly #stopped = new AbortController()
  #timer = 0

  constructor(init: EpochsInit) {
    this.#init = init
    this.last = init.last
    this.#mesh = parseCid(init.meshId)
  }

  start(): void {
    void this.#look()
  }

  stop(): void {
    this.#stopped.abort()
    clearTimeout(this.#timer)
  }

  async #look(): Promise<void> {
    const started = performance.now()
    for (const peer of shuffled(this.#init.epochSources())) if (await this.#ask(peer)) break
    if (this.#stopped.signal.aborted) return
    const restMs = this.last === undefined && this.problem === undefined ? EVERY_MS / 10 : EVERY_MS
    this.#timer = self.setTimeout(() => void this.#look(), Math.max(0, started + restMs - performance.now()))
  }

  /** @returns false when another peer is to be asked */
  async #ask(peer: PeerId): Promise<boolean> {
    const { onLie } = this.#init
    try {
      await this.#update(peer)
      this.problem = undefined
      return true
    } catch (error) {
      if (this.#stopped.signal.aborted) return true
      const code = codeOf(error)
      if (LIES.test(code)) onLie(peer, code)
      const { message, hint } = error as CodedError
      this.problem = { code, message, hint: HINTS[code] ?? hint }
      return false
    }
  }

  async #update(peer: PeerId): Promise<void> {
    const { libp2p, isOfCell } = this.#init
    const { signal } = this.#stopped
    try {
      const file = await askProof(libp2p, peer, this.#from?.height ?? 0, signal)
      this.#take(file, this.#from, this.#recoveriesIn(file, peer))
    } catch (error) {
      if (!NO_PATH.test(codeOf(error)) || !this.#isStill || !isOfCell(peer)) throw error
      const client = createSyncClient((to, until) => openStream(libp2p, to, SYNC_PROTOCOL, { signal: until }))
      const { height, value } = await client.head(peer, signal)
      if (height <= (this.#from?.height ?? 0)) throw error
      this.#take(await askProof(libp2p, peer, height, signal), { height, cid: value })
    }
  }

  get #isStill(): boolean {
    return Date.now() - (this.last?.time ?? 0) > this.#idleMs + HALTED_MS
  }

  #take(file: Uint8Array, checkpoint: Checkpoint | undefined, recoveries: Checkpoint[] = []): void {
    const verified = verifyExport(file, { mesh: this.#mesh, checkpoint, recoveries, now: Date.now() })
    const { header, cid, signedPower, totalPower, content } = verified
    if (header.height === this.last?.height) return
    this.last = {
      height: header.height,
      cid,
      time: header.time,
      signed: Number(signedPower) / Number(totalPower),
      trust: checkpoint === this.last ? (this.last?.trust ?? verified.trust) : verified.trust,
      recovery: header.recovery,
    }
    const state = content.state === null ? undefined : stateCodec.decode(content.state)
    this.#idleMs = state?.policy.idleEpochMs ?? this.#idleMs
    this.#init.onVerified(this.last, state, content.epoch)
  }

  /** @throws {CodedError} E_LIGHT_RECOVERY when the file passes a recovery that this node's operator does not stand for */
  #recoveriesIn(file: Uint8Array, peer: PeerId): Checkpoint[] {
    const content = decodeExport(file)
    const height = this.#from?.height ?? 0
    const epochs = [...content.path.map(readHop), readEpoch(content)]
    const ahead = epochs.filter(({ header }) => isRecovery(header) && header.height > height)
    const [first] = ahead
    if (first === undefined) return []
    const hasHalted = height <= first.header.recovery!.after + 1 || this.#isStill
    if (!hasHalted || !this.#init.isOfCell(peer)) throw unaccepted(first, 'no node of this cell has confirmed that yet')
    return ahead.map(({ header, cid }) => ({ height: header.height, cid }))
  }

  get #from(): Checkpoint | undefined {
    return this.last ?? this.#init.checkpoint
  }
}
