import type { PeerId } from '@libp2p/interface'
import {
  DOMAIN,
  openBlock,
  proposerOf,
  extensionCodec,
  type Decided,
  type EpochApplication,
} from '../../../consensus/chain/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import {
  BftDriver,
  type BftEvents,
  type BftStatus,
  type EngineRefusalCode,
  type ProposedBlock,
  type Application,
  type Wal,
} from '../../../consensus/bft/index.ts'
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

export interface ValidatingInit extends Pick<ChainServiceInit, 'privateKey' | 'config' | 'judge' | 'onFatal'> {
  mesh: Uint8Array
  localChain: LocalChain
  wal: MeshWal
  transport: BftTransport
  tally: ChainCounters
  /** Called when other validators claim to be deciding this height. */
  onBehind: (height: number) => void
  log: Log
}

/** The consensus engine of a full node. Only the state machine starts and stops it. */
export class Validating {
  readonly #init: ValidatingInit
  #driver: BftDriver | undefined

  constructor(init: ValidatingInit) {
    this.#init = init
  }

  get status(): BftStatus | undefined {
    return this.#driver?.status
  }

  async start(): Promise<void> {
    const { privateKey, mesh, localChain, wal, transport, config } = this.#init
    for (const envelope of await wal.reports()) localChain.application.reports.restore(envelope)
    await localChain.application.nameAnew(privateKey.publicKey.raw, (body) => sign(privateKey, DOMAIN.extension, body))
    this.#driver = BftDriver.start({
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
    this.#driver = undefined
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
  async commit(epochs: readonly Decided[]): Promise<void> {
    for (const { block, certificate } of epochs) await this.#driver!.synced(block, certificate)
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
