import type { PeerId } from '@libp2p/interface'
import {
  DOMAIN,
  openBlock,
  proposerOf,
  extensionCodec,
  type Decided,
  type EpochApplication,
  type MeshState,
} from '../../../consensus/chain/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import {
  BftDriver,
  type BftEvents,
  type BftStatus,
  type CommitCertificate,
  type EngineRefusalCode,
  type ProposedBlock,
  type Application,
  type Wal,
} from '../../../consensus/bft/index.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { sign } from '../../../protocols/shared/signature.ts'
import { ignore, reject } from '../../../protocols/shared/verdict.ts'
import type { BftTransport } from '../../../protocols/bft/index.ts'
import { loadBft } from '../../../wasm/bft/load.ts'
import { decodeMessage } from '../../../wasm/bft/messages.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { clock } from '../../base/host/monotonic-clock.ts'
import type { Log } from '../../base/telemetry/log.ts'
import type { LocalChain } from './epochs/local-chain.ts'
import type { ChainServiceInit } from './types.ts'
import { peerIdOf, peerOf } from '../../../protocols/shared/peer-of-key.ts'
import type { ChainCounters } from './counters.ts'
import type { MeshWal } from './wal.ts'

/** Codes that only a faulty or malicious validator can cause; the others may mean that a message came too late. */
const FAULTS: ReadonlySet<EngineRefusalCode> = new Set([
  'E_BFT_MESSAGE',
  'E_BFT_SIGNATURE',
  'E_BFT_CERTIFICATE',
  'E_BFT_EXTENSION',
])

/** Codes for a proposed block that breaks a rule. Its proposer could have detected that too, so it is at fault. */
const BLOCK_FAULT = /^E_(EPOCH|CERTIFICATE|ATTESTATION|GOVERNANCE|EVIDENCE)_/

const MAX_UNKNOWN_OWN_SIGNATURES = 3

export interface ValidatingInit extends Pick<ChainServiceInit, 'privateKey' | 'config' | 'judge' | 'onFatal'> {
  mesh: Uint8Array
  localChain: LocalChain
  wal: MeshWal
  transport: BftTransport
  tally: ChainCounters
  /** False while this node takes part in a recovery. */
  mayVote: () => boolean
  /** Called when other validators claim to be deciding this height. */
  onBehind: (height: number) => void
  log: Log
}

/** This node as a validator. It runs the BFT driver, but only while voting cannot contradict an earlier vote. */
export class Validating {
  readonly #init: ValidatingInit
  #driver: BftDriver | undefined
  /** Until the node has learned its peers' heights, it only follows. */
  #isReleased = false
  /** Serialises the commits of synced epochs with the starts and stops of the driver. */
  readonly #turn = new Semaphore(1)
  /** The number of epochs that arrived, while the driver ran, with a signature of ours that the log does not know. */
  #unknownOwnSignatures = 0
  #hasForgotten = false
  /** Whether an epoch has shown forgotten votes before the release. Any later epoch may then be followed by one too. */
  #isCatchingUp = false

  constructor(init: ValidatingInit) {
    this.#init = init
  }

  /** When the log is ahead of the epochs here, this node has voted on later ones, and must not vote on them again. */
  get mayStart(): boolean {
    const { localChain, wal } = this.#init
    return localChain.state.height + 1 >= wal.height
  }

  get isRunning(): boolean {
    return this.#driver !== undefined
  }

  get status(): BftStatus | undefined {
    return this.#driver?.status
  }

  /** Whether another machine signs with this node's key. */
  get hasTwin(): boolean {
    return this.#unknownOwnSignatures >= MAX_UNKNOWN_OWN_SIGNATURES
  }

  /** A sole validator that lacks the vote extension of its last epoch signs a new one when its driver starts. */
  willNameAnew({ lastValidators }: MeshState): boolean {
    return !this.isRunning && lastValidators.every(({ key }) => equalBytes(key, this.#init.privateKey.publicKey.raw))
  }

  /** Allows voting, which begins once this node has all epochs before the height of its write-ahead log. */
  release(): Promise<void> {
    this.#isReleased = true
    return this.#turn.run(() => {
      this.#isCatchingUp = false
      return this.#startIfReady()
    })
  }

  /** Stops the driver. It starts again only when `mayVote` allows it. */
  hold(): Promise<void> {
    return this.#turn.run(async () => {
      await this.#driver?.stop()
      this.#driver = undefined
    })
  }

  /** Stops the driver until the next `release`. */
  withhold(): Promise<void> {
    this.#isReleased = false
    return this.hold()
  }

  resume(): Promise<void> {
    return this.#turn.run(async () => (this.isRunning ? undefined : this.#startIfReady()))
  }

  async #startIfReady(): Promise<void> {
    if (this.#isReleased && this.mayStart && !this.hasTwin && this.#init.mayVote()) await this.#start()
  }

  async #start(): Promise<void> {
    const { privateKey, mesh, localChain, wal, transport, config } = this.#init
    for (const envelope of await wal.reports()) localChain.application.reports.restore(envelope)
    await localChain.application.nameAnew(privateKey.publicKey.raw, (body) => sign(privateKey, DOMAIN.extension, body))
    this.#driver ??= BftDriver.start({
      mesh,
      seed: privateKey.raw.subarray(0, 32),
      key: privateKey.publicKey.raw,
      loadEngine: () => loadBft(),
      decode: decodeMessage,
      proposerOf,
      matches: isBlock,
      pace: () => localChain.state.policy,
      ...withNamedReports(localChain.application, wal),
      transport,
      clock,
      events: this.#events(),
      options: { proposeMs: config.propose_timeout_s * 1000, proposeStepMs: config.propose_timeout_s * 500 },
    })
  }

  async stop(): Promise<void> {
    await this.#driver?.stop()
  }

  look(): void {
    this.#driver?.look()
  }

  receive(from: Uint8Array, height: number, bytes: Uint8Array): void {
    this.#driver?.receive(from, height, bytes)
  }

  receiveBlock(height: number, round: number, block: ProposedBlock): boolean {
    return this.#driver?.receiveBlock(height, round, block) ?? true
  }

  /** Commits consecutive epochs that others decided. */
  synced(decided: readonly Decided[]): Promise<void> {
    return this.#turn.run(async () => {
      const isForgotten = this.#isCatchingUp || decided.some((one) => this.#hasUnknownOwnSignature(one.certificate))
      if (this.#driver === undefined && !isForgotten) {
        await this.#init.localChain.application.commitAll(decided)
        await this.#startIfReady()
      } else for (const each of decided) await this.#take(each)
    })
  }

  /**
   * Stops the driver while `store` skips to a later epoch.
   *
   * @param state - the state after that epoch
   * @param signed - the height of an epoch that this node's key is known to have signed
   */
  skip(state: MeshState, signed: number, store: () => Promise<void>): Promise<void> {
    return this.#turn.run(async () => {
      await this.#driver?.stop()
      this.#driver = undefined
      if (this.#isCatchingUp || signed > this.#init.wal.height) await this.#abstainAfter(state.height, state)
      await store()
      await this.#startIfReady()
    })
  }

  async #take({ block, certificate }: Decided): Promise<void> {
    const isForgotten = this.#hasUnknownOwnSignature(certificate)
    if (isForgotten && this.#driver !== undefined) await this.#pause(certificate.height)
    if (this.#driver !== undefined) return void (await this.#driver.synced(block, certificate))
    await this.#init.localChain.application.commit(block, certificate)
    if (isForgotten || this.#isCatchingUp) await this.#abstainAfter(certificate.height)
    await this.#startIfReady()
  }

  /** Whether this node's key signed an epoch that is beyond its write-ahead log. */
  #hasUnknownOwnSignature({ height, signatures }: CommitCertificate): boolean {
    const { privateKey, wal } = this.#init
    const key = privateKey.publicKey.raw
    return height > wal.height && signatures.some(({ validator }) => equalBytes(validator, key))
  }

  /** Skips the next height, because this node may have voted there too. A sole validator cannot skip a height. */
  async #abstainAfter(height: number, { validators } = this.#init.localChain.state): Promise<void> {
    const { wal, log } = this.#init
    if (!this.#hasForgotten)
      log.warn('this node was restored from an older copy, and fetches what it signed since then', {})
    this.#hasForgotten = true
    if (!this.#isReleased) this.#isCatchingUp = true
    // The log is further ahead if this node has signed a recovery meanwhile.
    if (validators.length > 1 && wal.height < height + 2) await wal.append(height + 2, [])
  }

  /**
   * After a restore, a few epochs with our signature may still arrive. If they keep coming, another machine has our
   * key.
   */
  async #pause(height: number): Promise<void> {
    this.#unknownOwnSignatures += 1
    if (this.hasTwin)
      this.#init.log.error('another machine signs with the key of this node: this one stops voting', { height })
    await this.#driver?.stop()
    this.#driver = undefined
  }

  #events(): BftEvents {
    const { tally, judge, log, onBehind, onFatal } = this.#init
    const peer = (key: Uint8Array): PeerId => peerOf(key)
    return {
      onRound: (height, round, proposer) => {
        tally.counters.rounds += 1
        if (round > 0) log.info('another round', { height, round, proposer: peerIdOf(proposer) })
      },
      onDecided: (_height, { ms }) => tally.decided(ms),
      onBehind,
      onTrap: (cause) => {
        tally.counters.traps += 1
        log.error('the BFT engine trapped and is being rebuilt from the log', { reason: messageOf(cause) })
      },
      onRefused: (code, from) => {
        tally.refused(code)
        judge(peer(from), FAULTS.has(code) ? reject(code) : ignore(code))
      },
      onDropped: () => tally.refused('E_BFT_DROPPED'),
      onMissedProposal: () => (tally.counters.missedProposals += 1),
      onInvalidBlock: (code, proposer) => {
        log.warn('a proposed epoch is not valid', { code, proposer: peerIdOf(proposer) })
        tally.refused(code)
        // Other codes are failures of this node.
        if (BLOCK_FAULT.test(code)) judge(peer(proposer), reject(code))
      },
      onProposalFailed: (round, cause) => log.warn('no epoch to propose', { round, reason: messageOf(cause) }),
      onEquivocation: ({ first }) =>
        log.warn('a validator contradicted itself', { validator: peerIdOf(first.validator), height: first.height }),
      onFatal,
    }
  }
}

/** Whether the bytes are the block that the value names, header and lists. */
export function isBlock({ value, bytes }: ProposedBlock): boolean {
  const block = openBlock(bytes)
  return typeof block !== 'string' && equalBytes(block.value, value)
}

type Reports = Pick<EpochApplication['reports'], 'read'>

/**
 * A node that claims a report in its vote must still have it after a crash, so both are logged in one write.
 *
 * @returns the same application and log, except that the log also stores the reports that a vote extension names
 */
export function withNamedReports(
  application: Application & { readonly reports: Reports },
  wal: Pick<MeshWal, 'read' | 'append'>,
): { application: Application; wal: Wal } {
  /** The reports that are not written yet. They belong to one vote, or to two when the disk is slow. */
  let named: readonly Uint8Array[] = []
  return {
    application: {
      get height() {
        return application.height
      },
      get validators() {
        return application.validators
      },
      get isBusy() {
        return application.isBusy
      },
      get isIncomplete() {
        return application.isIncomplete
      },
      propose: (round, signal) => application.propose(round, signal),
      check: (block, proposer) => application.check(block, proposer),
      extension(round, value) {
        const bytes = application.extension(round, value)
        const digests = extensionCodec.decode(bytes).reports.map(([, digest]) => digest)
        named = [...named, ...application.reports.read(application.height + 1, digests)]
        return bytes
      },
      isExtension: (validator, bytes) => application.isExtension(validator, bytes),
      persist: (block) => application.persist(block),
      read: (value) => application.read(value),
      commit: (block, certificate) => application.commit(block, certificate),
      evidence: (equivocation) => application.evidence(equivocation),
    },
    wal: {
      read: (height) => wal.read(height),
      append(height, records) {
        const reports = named
        named = []
        return wal.append(height, records, reports)
      },
    },
  }
}
