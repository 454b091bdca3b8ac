import { CodedError, codeOf } from '../../protocols/shared/errors.ts'
import { equalBytes } from '../light/bytes.ts'
import type { CommitCertificate, Equivocation, Validator } from '../../wasm/bft/types.ts'
import type { Application, ProposedBlock } from '../bft/ports.ts'
import { applyBlock, forgetBlock, openBlock, rememberBlock, type OpenedBlock } from './block.ts'
import { buildBlock, witnessesFor } from './build-block.ts'
import { extensionFor, medianTime, witnessesOf } from './certificate.ts'
import { certificateCodec, extensionCodec } from './certificate-codec.ts'
import { checkBlock, type EpochPorts } from './check-block.ts'
import { hasEarlyClocks } from './clocks.ts'
import { plain } from './final.ts'
import { SLOW_DECISION_MS } from './freshness.ts'
import { PendingPool } from './pending-pool.ts'
import type { Recovery } from './recovery/statement.ts'
import { ReportPool } from './report-pool.ts'
import { namedBy, reportersAfter, type Named } from './reports.ts'
import { extensionBody } from './signed-bytes.ts'
import { encodedState } from './state-codec.ts'
import type { FinalEpoch, MeshState } from './types.ts'
import { proposerOf } from './validators.ts'

/** Stores epochs. A write is durable when its promise resolves. */
export interface EpochStore {
  persist(value: Uint8Array, block: Uint8Array): Promise<void>
  /** a block that was persisted */
  proposal(value: Uint8Array): Promise<Uint8Array | undefined>
  /** When this node first persisted the block, in Unix milliseconds. It survives a restart. */
  seenAt?(value: Uint8Array): number | undefined
  /** Commits consecutive epochs atomically. */
  commit(epochs: readonly NewEpoch[]): Promise<void>
}

/** An epoch that becomes final, encoded. */
export interface NewEpoch {
  readonly height: number
  readonly value: Uint8Array
  readonly block: Uint8Array
  /** The certificate. It lacks the vote extensions if the next epoch, which carries them, is present. */
  readonly certificate: Uint8Array
  /** The state after the epoch. */
  readonly state: Uint8Array
  /** the validator sets that its header names */
  readonly sets: readonly (readonly Validator[])[]
  /** Whether the epoch leaves the members, the validators, the revocations and the policy as they were. */
  readonly isRoutine?: boolean
  /** The signed statement of a recovery epoch, which may skip heights. */
  readonly recovery?: Uint8Array
}

/** An epoch that was decided, with or without this node's vote. */
export interface Decided {
  readonly block: ProposedBlock
  readonly certificate: CommitCertificate
}

export interface ApplicationInit {
  /** after the last final epoch here, and the certificate that was stored with it; none at height 0 */
  readonly state: MeshState
  readonly certificate: CommitCertificate | null
  readonly ports: EpochPorts
  readonly store: EpochStore
  /**
   * Fetches reports that a block must carry from the validators that claim to hold them, at least one of which is
   * honest. The reports may be returned or put into `reports`.
   */
  readonly fetchReports: (
    epoch: number,
    missing: readonly Named[],
    signal: AbortSignal,
  ) => Promise<readonly Uint8Array[]>
  /** Unix ms */
  readonly now: () => number
  /** Called for each epoch that is final here, after it is durable. Must not throw. */
  readonly onFinal?: (final: FinalEpoch, state: MeshState) => void
}

/**
 * The application that the validators agree on. It builds, checks and commits epochs, and holds the inputs of the next.
 */
export class EpochApplication implements Application {
  readonly reports: ReportPool
  readonly pending: PendingPool
  /** Somebody waits for the epochs up to this height. */
  awaited = 0
  /** Returns the values of the reporters' clocks for this validator's next vote. */
  hearClocks = (): Uint8Array | undefined => undefined
  readonly #init: ApplicationInit
  readonly #ports: EpochPorts
  #state: MeshState
  #certificate: CommitCertificate | null
  /** The time of this validator's latest precommit at each of the last two heights. */
  readonly #votedAt = new Map<number, number>()

  constructor(init: ApplicationInit) {
    this.#init = init
    this.#state = init.state
    this.#certificate = init.certificate
    this.reports = new ReportPool(init.state, init.ports.openReport, init.now)
    this.pending = new PendingPool(init.state, init.ports)
    // Reports in the pool were checked when they came in.
    const openReport: EpochPorts['openReport'] = (bytes, digest) =>
      this.reports.find(digest) ?? init.ports.openReport(bytes, digest)
    this.#ports = { ...init.ports, openReport }
  }

  get state(): MeshState {
    return this.#state
  }

  get height(): number {
    return this.#state.height
  }

  get validators(): readonly Validator[] {
    return this.#state.validators
  }

  get isBusy(): boolean {
    return this.awaited > this.height || this.pending.isBusy || this.reports.isMoving
  }

  get isIncomplete(): boolean {
    return this.reports.isIncomplete
  }

  /**
   * Lets a sole validator that has lost the reports that it named in the last epoch name none instead. Otherwise the
   * next epoch would have to carry them, and nobody else can supply them.
   *
   * @param own - its key
   * @param sign - under {@link DOMAIN.extension}
   */
  async nameAnew(own: Uint8Array, sign: (body: Uint8Array) => Promise<Uint8Array>): Promise<void> {
    const { mesh, lastValidators, reporters } = this.#state
    const [vote] = this.#certificate?.signatures ?? []
    if (this.#certificate === null || vote === undefined) return
    if (lastValidators.length !== 1 || !equalBytes(vote.validator, own)) return
    const witnesses = witnessesOf(this.#certificate, lastValidators, reporters.length)
    if (witnesses && this.reports.missing(namedBy(witnesses, this.#state)).length === 0) return
    this.#votedAt.set(this.height, this.#decidedAt())
    const bytes = extensionCodec.encode({ time: this.#init.now(), reports: [] })
    const signature = await sign(extensionBody(mesh, { ...this.#certificate, validator: own, extension: bytes }))
    this.#certificate = { ...this.#certificate, signatures: [{ ...vote, extension: { bytes, signature } }] }
  }

  /** @throws {CodedError} E_EPOCH_EXTENSION, E_EPOCH_REPORT_MISSING; E_ABORTED when the signal was */
  async propose(round: number, signal: AbortSignal): Promise<ProposedBlock> {
    const state = this.#state
    const certificate = state.lastValidators.length === 0 ? null : this.#certificate
    const named = namedBy(witnessesFor(state, certificate), state)
    await this.#fetch(state.height, named, signal)
    const reports = this.reports.read(
      state.height,
      named.map(({ digest }) => digest),
    )
    const proposer = proposerOf(state.validators, state.height + 1, round)
    const pending = { ...this.pending.all, reports }
    const { bytes, block } = buildBlock(state, pending, certificate, { round, proposer }, this.#ports)
    rememberBlock(bytes, block)
    return { value: block.value, bytes }
  }

  async check(proposed: ProposedBlock): Promise<string | undefined> {
    try {
      const block = openBlock(proposed.bytes)
      if (typeof block === 'string') return block
      if (!equalBytes(block.value, proposed.value)) return 'E_EPOCH_VALUE'
      const code = checkBlock(this.#state, block, this.#ports, this.#certificate)
      if (code === undefined) rememberBlock(proposed.bytes, block)
      return code
    } catch (error) {
      return codeOf(error)
    }
  }

  extension(_round?: number, value?: Uint8Array): Uint8Array {
    const now = this.#init.now()
    this.#votedAt.set(this.height + 1, now)
    const seenAt = (value && this.#init.store.seenAt?.(value)) ?? now
    if (now - seenAt <= SLOW_DECISION_MS)
      return this.reports.extension(now, this.#decidedAt(), this.#state.policy.clocks && this.hearClocks())
    // Others may have precommitted before the halt, and the reports that they named must keep their date (adr/0005).
    // The second epoch after this one is then the first to have the present time.
    this.awaited = Math.max(this.awaited, this.height + 3)
    return extensionCodec.encode({ time: Math.floor(seenAt), reports: [] })
  }

  /** When the last epoch was decided. This validator's own vote comes first, because the other clocks may differ. */
  #decidedAt(): number {
    const { height, time, lastValidators, reporters } = this.#state
    const own = this.#votedAt.get(height)
    if (own !== undefined) return own
    const witnesses = this.#certificate && witnessesOf(this.#certificate, lastValidators, reporters.length)
    return Math.max(time, medianTime(witnesses ?? []))
  }

  isExtension(_validator: Uint8Array, bytes: Uint8Array): boolean {
    const reporters = reportersAfter(this.#state).length
    const extension = extensionFor(bytes, reporters, this.#state.validators.length)
    return extension !== undefined && !hasEarlyClocks([{ extension }], this.#state.policy)
  }

  persist({ value, bytes }: ProposedBlock): Promise<void> {
    return this.#init.store.persist(value, bytes)
  }

  async read(value: Uint8Array): Promise<ProposedBlock | undefined> {
    const bytes = await this.#init.store.proposal(value)
    return bytes && { value, bytes }
  }

  commit(block: ProposedBlock, certificate: CommitCertificate): Promise<void> {
    return this.commitAll([{ block, certificate }])
  }

  /**
   * Commits consecutive epochs.
   * @throws {CodedError} E_EPOCH_… for a block that does not follow, or whatever the store throws
   */
  async commitAll(decided: readonly Decided[]): Promise<void> {
    const applied: { block: OpenedBlock; state: MeshState }[] = []
    const epochs: NewEpoch[] = []
    for (const [at, { block: proposed, certificate }] of decided.entries()) {
      const before = applied.at(-1)?.state ?? this.#state
      const block = decidedBlock(proposed, before.height + 1)
      const state = applyBlock(before, block)
      applied.push({ block, state })
      epochs.push({
        height: state.height,
        value: proposed.value,
        block: proposed.bytes,
        certificate: certificateCodec.encode(at === decided.length - 1 ? certificate : plain(certificate)),
        state: encodedState(state).bytes,
        sets: [before.validators, before.nextValidators],
        isRoutine: isRoutine(before, state),
      })
    }
    await this.#init.store.commit(epochs)
    for (const [at, { block, state }] of applied.entries()) {
      forgetBlock(decided[at]!.block.bytes, block)
      this.#enter(state, block, decided[at]!.certificate)
    }
  }

  /** Continues after a recovery epoch that is higher than the last final one. No driver may be running. */
  async recover({ statement, certificate, bytes }: Recovery): Promise<void> {
    const { block } = statement
    const state = applyBlock(statement.state, block)
    const stored = { block: statement.blockBytes, certificate: certificateCodec.encode(certificate), recovery: bytes }
    const after = { height: state.height, state: encodedState(state).bytes, sets: [state.validators] }
    await this.#init.store.commit([{ value: block.value, ...stored, ...after }])
    this.#enter(state, block, certificate)
  }

  /** Continues after a later epoch that the caller has verified and stored. No driver may be running. */
  skipTo({ block, certificate }: Decided, state: MeshState): void {
    this.#enter(state, decidedBlock(block, state.height), certificate)
  }

  evidence(equivocation: Equivocation): void {
    this.pending.putEvidence(equivocation)
  }

  #enter(state: MeshState, block: OpenedBlock, certificate: CommitCertificate): void {
    this.#state = state
    this.#certificate = certificate
    for (const height of this.#votedAt.keys()) if (height < state.height) this.#votedAt.delete(height)
    this.reports.enter(state, block.reports)
    this.pending.enter(state, block)
    this.#init.onFinal?.({ block, certificate }, state)
  }

  async #fetch(epoch: number, named: readonly Named[], signal: AbortSignal): Promise<void> {
    const missing = this.reports.missing(named)
    this.reports.want(named)
    if (missing.length > 0) {
      for (const bytes of await this.#init.fetchReports(epoch, missing, signal)) this.reports.put(bytes)
    }
    if (signal.aborted) throw new CodedError('E_ABORTED', 'the round is over')
    const left = this.reports.missing(named).length
    if (left === 0) return
    throw new CodedError('E_EPOCH_REPORT_MISSING', `${left} reports that epoch ${epoch + 1} must carry did not come`)
  }
}

function isRoutine(before: MeshState, after: MeshState): boolean {
  const lists = ['nextValidators', 'revoked', 'out', 'policy', 'resolutions', 'version'] as const
  if (lists.some((name) => before[name] !== after[name])) return false
  if (before.operators === after.operators) return true
  const membersOf = ({ operators }: MeshState) => operators.flatMap(({ members }) => members)
  const [former, present] = [membersOf(before), membersOf(after)]
  return former.length === present.length && former.every((key, at) => equalBytes(key, present[at]!))
}

function decidedBlock({ value, bytes }: ProposedBlock, height: number): OpenedBlock {
  // Whoever verified the block has decided whether it may be thin.
  const block = openBlock(bytes, true)
  if (typeof block === 'string') throw new CodedError(block, `the decided epoch ${height} cannot be read`)
  if (!equalBytes(block.value, value))
    throw new CodedError('E_EPOCH_VALUE', 'the received bytes do not match the decided epoch')
  return block
}
