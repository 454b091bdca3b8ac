import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import { equalBytes } from '../../light/bytes.ts'
import type { Checkpoint } from '../../light/text.ts'
import type { EpochPorts } from '../check-block.ts'
import { hex } from '../cid.ts'
import { findRequest, findTerms, hasSigned, type RecoveryFacts } from '../participation/machine.ts'
import { DOMAIN } from '../signed-bytes.ts'
import { cidOfState, encodedState, stateCodec } from '../state-codec.ts'
import type { MeshState } from '../types.ts'
import { includesKey, powerOf, totalPower } from '../validators.ts'
import { floorAbove, floorAt, floorSpread, heightLimit } from './heights.ts'
import { planRecovery, type Pledged } from './plan.ts'
import { openRecovery, sealRecovery, signedBody, statementOf, type Recovery, type Statement } from './statement.ts'
import type {
  CellEntry,
  FollowedRecovery,
  Obstacle,
  Pledge,
  RecoveryMemory,
  RecoveryRequest,
  RecoveryStatus,
  Stopped,
} from './types.ts'

/** A node signs only on pledges that are this recent, because a pledge can be withdrawn. */
const FRESH_MS = 10_000
/** Peers whose status is kept; the one that was heard longest ago is dropped. */
const MAX_HEARD = 1024
const MAX_TRUSTED = 64
/** No wrong clock is this far ahead. A request or a recovery with such a date would leave no room for a later one. */
const MAX_AHEAD_MS = 100 * 365 * 86_400_000

/** A node that the transport has authenticated, with the cell that its certificate names. */
export interface RecoveryPeer {
  readonly key: Uint8Array
  readonly cell: string
}

/** A recovery that another node follows, and this one does not. */
export interface ReportedRecovery extends FollowedRecovery {
  readonly by: RecoveryPeer
}

export interface RecovererPorts {
  readonly self: RecoveryPeer
  /** From the configuration. */
  readonly checkpoint: Checkpoint | undefined
  readonly epochs: EpochPorts
  /** After the last final epoch here. */
  state(): MeshState
  followed(): readonly FollowedRecovery[]
  /** What the machine's clock shows, Unix ms. */
  now(): number
  /** The time that this node would give an epoch, Unix ms. It is earlier than `now` while a jump of the clock is in doubt. */
  epochTime(): number
  /** Monotonic ms */
  elapsed(): number
  /** What this node's cell is now; undefined on a node that is no member of a cell. */
  entry(without: readonly string[]): CellEntry | undefined
  /** The generation of this node's cell; undefined on a node that is no member of a cell. */
  generation(): number | undefined
  /** Whether the cell is the only operator and has lost its validators, so that it recovers without being asked. */
  isDue(): boolean
  /** Whether the peer is a full node of this node's cell, and so speaks for its operator. */
  speaksForCell(peer: RecoveryPeer): boolean
  /** A recovery that a peer has told of does not count if that peer is revoked, or has a chain that was given up here. */
  isDistrusted?(peer: RecoveryPeer): boolean
  /** Whether a full node of the cell is connected, or has had no time yet to connect. */
  mayBePresent?(cell: string): boolean
  /** Whether no epoch has become final here for longer than the slowest pace allows. */
  isStalled(): boolean
  /** Whether this node has the epochs that other nodes can give it, or those up to a height. */
  isCurrent(upTo?: number): Promise<boolean>
  /** Durable when it resolves. */
  save(memory: RecoveryMemory): Promise<void>
  /** The highest height at which this node may have voted. It votes at no lower one. */
  votedHeight(): number
  /** Stops the engine. @returns CIDs of the blocks that this node has precommitted after its last final epoch */
  stopVoting(): Promise<readonly Uint8Array[]>
  resumeVoting(): Promise<void>
  /** Durable when it resolves: this node never votes below the height. */
  voteFrom(height: number): Promise<void>
  sign(domain: string, body: Uint8Array): Promise<Uint8Array>
  /** @returns undefined when the peer does not give the recovery */
  fetch(peer: RecoveryPeer, height: number): Promise<Uint8Array | undefined>
  /** Stores the recovery epoch, unless the chain here has passed its height meanwhile, and takes part again. */
  follow(recovery: Recovery): Promise<void>
}

type Changes = Partial<RecoveryMemory>

interface PeerStatus {
  readonly peer: RecoveryPeer
  readonly standing: RecoveryStatus
  readonly at: number
  /** A recovery that this peer has vouched for, and that forgot an operator. */
  readonly straying: Statement | undefined
}

/**
 * Agrees with other nodes on the statement of a recovery (../adr/0002-recovery-of-a-halted-chain.md). The state machine
 * says whether this node takes part. This class has no timer and no socket.
 * While `isActive`, the caller exchanges `standing` with other nodes and calls `step`.
 */
export class Recoverer {
  /** Why the last step did not complete the recovery. */
  obstacles: readonly Obstacle[] = []
  readonly #ports: RecovererPorts
  readonly #heard = new BoundedMap<string, PeerStatus>(MAX_HEARD)
  #memory: RecoveryMemory
  #signed: { readonly statement: Statement; readonly signature: Uint8Array } | undefined
  /** The height of the log before the signature that is being written now. */
  #votedBeforeSigning: number | undefined
  /** False until the engine has stopped in this process. */
  #hasStopped = false
  /** The request as this node has renewed it last. The disk does not record a renewal, so a stored request counts as one. */
  #renewed: RecoveryRequest | null
  readonly #turn = new Semaphore(1)
  readonly #writes = new Semaphore(1)

  constructor(ports: RecovererPorts, memory: RecoveryMemory) {
    this.#ports = ports
    this.#memory = memory
    this.#renewed = memory.request?.futureTime === undefined ? memory.request : null
  }

  /** What is on the disk. */
  get memory(): RecoveryMemory {
    return this.#memory
  }

  /** The cells that this node is recovering without. */
  get without(): readonly string[] | undefined {
    return findTerms(this.#facts)
  }

  /** Whether a step may have something to do. */
  get isActive(): boolean {
    const isAsked = this.without !== undefined || this.#newestRequest !== this.#memory.request
    return isAsked || this.#memory.stopped !== null || this.told.length > 0
  }

  get standing(): RecoveryStatus {
    return { request: this.#sharedRequest, pledge: this.#pledge() ?? null, followed: this.#ports.followed() }
  }

  /** Recoveries after this node's last one that other nodes follow, the lowest first. */
  get told(): ReportedRecovery[] {
    const last = this.#ports.state().recovery?.height ?? 0
    return [...this.#heard.values()]
      .filter(({ peer }) => !this.hasStrayed(peer.key))
      .flatMap(({ peer, standing }) => standing.followed.map((one) => ({ ...one, by: peer })))
      .filter(({ height, by }) => height > last && !this.#ports.isDistrusted?.(by))
      .sort((a, b) => a.height - b.height)
  }

  /** The recoveries in `told` that this node has a reason to follow and has not passed. */
  get accepted(): ReportedRecovery[] {
    const { height } = this.#ports.state()
    return this.told.filter((one) => one.height > height && (this.#isTrusted(one.value) || this.#isVouched(one)))
  }

  /** Whether the chain names this node as a member of an operator. */
  get #isRecordedMember(): boolean {
    return this.#ports.state().operators.some(({ members }) => includesKey(members, this.#ports.self.key))
  }

  /** What other nodes have pledged lately. */
  get pledges(): Pledged[] {
    const since = this.#ports.elapsed() - FRESH_MS
    return [...this.#heard.values()].flatMap(({ peer, standing: { pledge }, at }) =>
      pledge === null || at < since ? [] : [{ ...peer, pledge }],
    )
  }

  hear(peer: RecoveryPeer, standing: RecoveryStatus): void {
    const id = hex(peer.key)
    const straying = this.#heard.get(id)?.straying
    this.#heard.delete(id)
    if (standing.request === null && standing.pledge === null && standing.followed.length === 0) return
    this.#heard.set(id, { peer, standing, at: this.#ports.elapsed(), straying })
  }

  /** Records the operator's request, or its withdrawal. It is durable when this resolves. */
  request(terms: Pick<RecoveryRequest, 'without' | 'accept' | 'isWithdrawn' | 'futureTime'>): Promise<void> {
    // A step that is under way may complete a recovery. The request must then lapse, and not halt the recovered chain.
    const at = this.#ports.state().height
    return this.#turn.run(() => {
      const issued = Math.max(this.#ports.now(), (this.#newestRequest?.issued ?? 0) + 1)
      return this.#save({ request: { ...terms, at, issued } })
    })
  }

  /**
   * Moves the request to an epoch that this node is about to store, and makes it newer than the copies in its cell. It does
   * not wait for a step, because a step may be waiting for that epoch.
   */
  renew(at: number): Promise<void> {
    return this.#save(({ request }) => {
      this.#renewed = request && { ...request, at, issued: request.issued + 1 }
      return { request: this.#renewed }
    })
  }

  /** Whether this node may skip to a state that lies beyond a recovery. If it can follow the recovery, it does that first. */
  maySkipTo(source: Uint8Array, state: MeshState, isNamedByPerson: boolean): boolean {
    if (this.accepted.length > 0) return false
    return isNamedByPerson || !(this.#isSuperseded(state) || this.#forgetsOperator(source, state))
  }

  /** Records that the operator has supplied the checkpoint of a recovery epoch. */
  trust(checkpoint: Checkpoint): Promise<void> {
    return this.#turn.run(() => this.#trust(checkpoint))
  }

  /** Resolves when nothing is under way. */
  async settled(): Promise<void> {
    await this.#turn.settled()
  }

  /** Does what is possible now. @throws what the disk throws */
  step(): Promise<void> {
    return this.#turn.run(async () => {
      if (this.#newestRequest !== this.#memory.request) await this.#save(() => ({ request: this.#newestRequest }))
      // The chain here has passed the statement, by the recovery itself or without it.
      if (this.#memory.signed !== null && !hasSigned(this.#facts)) await this.#forget()
      await this.#recallSignature()
      const [offer] = this.accepted
      if (offer !== undefined) await this.#followOffer(offer)
      const { without } = this
      if (without === undefined) return this.#resume()
      await this.#stop(without)
      await this.#dropDecided()
      // A node does not begin a second recovery while it is about to follow one.
      this.obstacles = this.accepted.length > 0 ? [{ kind: 'catching-up' }] : await this.#advance()
    })
  }

  get #facts(): RecoveryFacts {
    const ports = this.#ports
    const ownRecovery = ports.isDue() ? 'due' : undefined
    return { memory: this.#memory, chain: ports.state(), logHeight: ports.votedHeight(), ownRecovery }
  }

  get #request(): RecoveryRequest | null {
    return findRequest({ memory: this.#memory, chain: this.#ports.state() })
  }

  /** A node that was cut off may have taken a live chain for halted. Its renewed request must not stop its cell's validators. */
  get #sharedRequest(): RecoveryRequest | null {
    const request = this.#request
    if (request?.isWithdrawn !== false || request !== this.#renewed) return request
    const isHaltSeen = this.#ports.isStalled() || this.pledges.some(({ cell }) => cell !== this.#ports.self.cell)
    return isHaltSeen ? request : null
  }

  get #newestRequest(): RecoveryRequest | null {
    const now = this.#ports.now()
    let newest = this.#memory.request
    for (const { peer, standing } of this.#heard.values()) {
      const { request } = standing
      if (request === null || request.issued > now + MAX_AHEAD_MS) continue
      // A request at a height that the chain cannot have would never lapse.
      if (request.at > heightLimit(this.#ports.state(), now)) continue
      if (request.issued > (newest?.issued ?? -1) && this.#ports.speaksForCell(peer)) newest = request
    }
    return newest
  }

  #isTrusted(value: Uint8Array): boolean {
    return [this.#ports.checkpoint, ...this.#memory.trusted].some((one) => one && equalBytes(one.cid, value))
  }

  async #trust(checkpoint: Checkpoint): Promise<void> {
    const { trusted } = this.#memory
    if (trusted.some(({ cid }) => equalBytes(cid, checkpoint.cid))) return
    // A liar can make this node sign many statements, which must not displace the recoveries that it follows.
    const followed = new Set(this.#ports.followed().map(({ value }) => hex(value)))
    const dropped =
      trusted.length < MAX_TRUSTED ? undefined : (trusted.find(({ cid }) => !followed.has(hex(cid))) ?? trusted[0])
    await this.#save({ trusted: [...trusted.filter((one) => one !== dropped), checkpoint] })
  }

  #isVouched({ by, height, after }: ReportedRecovery): boolean {
    const ports = this.#ports
    // The signers may have had a wrong clock, and their cell must follow all the same.
    if (height > heightLimit(ports.state(), ports.now() + MAX_AHEAD_MS, ports.now())) return false
    return ports.speaksForCell(by) && (ports.state().height <= after + 1 || ports.isStalled())
  }

  async #followOffer({ by, height, after, value }: ReportedRecovery): Promise<void> {
    const ports = this.#ports
    if (ports.state().height < after && !(await ports.isCurrent(after))) return
    const bytes = await ports.fetch(by, height)
    const recovery = bytes && openRecovery(ports.state().mesh, bytes, ports.epochs)
    const statement = recovery?.statement
    const isGiven = statement?.record.after === after && equalBytes(statement.block.value, value)
    // The peer is asked again when it has told of the recovery again. Meanwhile other peers get their turn.
    if (recovery === undefined || !isGiven) return void this.#heard.delete(hex(by.key))
    if (this.#isTrusted(value)) await this.#follow(recovery)
    else if (statement.state.time > ports.now() + MAX_AHEAD_MS) this.#heard.delete(hex(by.key))
    else if (this.#forgetsOperator(by.key, statement.state)) this.#noteStraying(by, statement)
    else if (this.#mayFollowVouched(statement)) await this.#follow(recovery)
  }

  /** A member of an older generation stays out of a recovery that another generation of its cell has made. */
  #isSuperseded({ operators }: MeshState): boolean {
    const { generation = 0 } = operators.find(({ cell }) => cell === this.#ports.self.cell) ?? {}
    return generation > (this.#ports.generation() ?? Infinity)
  }

  /** Whether this node has found that the peer follows a recovery that forgets an operator. */
  hasStrayed(key: Uint8Array): boolean {
    const { straying, standing } = this.#heard.get(hex(key)) ?? {}
    if (straying === undefined || this.#isTrusted(straying.block.value) || !this.#forgetsOperator(key, straying.state))
      return false
    return standing!.followed.some(({ value }) => equalBytes(value, straying.block.value))
  }

  /**
   * A recovery from an old backup may neither keep nor remove an operator who has joined the chain here since. An absent
   * operator may be gone for good, and does not hold this node back.
   */
  #forgetsOperator(source: Uint8Array, { operators: kept, recovery }: MeshState): boolean {
    if (recovery === undefined) return false
    const { height, operators, recovery: own } = this.#ports.state()
    // The chains part at the source's first recovery that this node lacks, which may be an earlier one.
    const first = this.#heard.get(hex(source))?.standing.followed.find((one) => one.height > (own?.height ?? 0))
    if (height <= Math.min(recovery.after, first?.after ?? Infinity) + 1) return false
    const known = [...kept.map(({ cell }) => cell), ...recovery.removed]
    return operators.some(({ cell }) => !known.includes(cell) && this.#ports.mayBePresent?.(cell))
  }

  #noteStraying({ key }: RecoveryPeer, straying: Statement): void {
    const status = this.#heard.get(hex(key))
    if (status !== undefined) this.#heard.set(hex(key), { ...status, straying })
  }

  #mayFollowVouched({ state: recovered }: Statement): boolean {
    const ports = this.#ports
    if (this.#isSuperseded(recovered)) return false
    if (!this.#isRecordedMember || ports.isStalled()) return true
    // A stolen node can sign a statement by itself and name any last epoch in it. The members of its cell leave a chain
    // that is alive only for signers who could have halted that chain.
    const { validators } = ports.state()
    const signers = validators.filter(({ key }) => powerOf(recovered.validators, key) > 0)
    return 3 * totalPower(signers) >= totalPower(validators)
  }

  async #follow(recovery: Recovery): Promise<void> {
    const { height, value } = recovery.certificate
    await this.#trust({ height, cid: value })
    await this.#ports.follow(recovery)
    // After a crash at this point, the request has lapsed and the next step does the same.
    if (this.#ports.state().recovery?.height === height) await this.#resume()
  }

  async #resume(): Promise<void> {
    this.obstacles = []
    if (this.#memory.stopped !== null) await this.#forget()
    await this.#ports.resumeVoting()
  }

  async #forget(): Promise<void> {
    this.#hasStopped = false
    // A request that has only lapsed would return if this node lost its epochs.
    const close = (lapsed: RecoveryRequest | null) => this.#request ?? (lapsed && { ...lapsed, isWithdrawn: true })
    await this.#save(({ request }) => ({ stopped: null, signed: null, request: close(request) }))
    this.#signed = undefined
  }

  async #stop(without: readonly string[]): Promise<void> {
    const ports = this.#ports
    const { stopped } = this.#memory
    if (this.#hasStopped && stopped?.without.join() === without.join()) return
    const precommitted = await ports.stopVoting()
    await this.#save({ stopped: { ...this.#readClock(), precommitted, ...stopped, without } })
    this.#hasStopped = true
  }

  /** A node that catches up during a recovery abandons nothing that it had precommitted, because those heights are decided. */
  async #dropDecided(): Promise<void> {
    const stopped = this.#memory.stopped!
    if (stopped.precommitted.length > 0 && this.#ports.votedHeight() < this.#ports.state().height)
      await this.#save({ stopped: { ...stopped, precommitted: [] } })
  }

  #readClock(): Pick<Stopped, 'floor' | 'time'> {
    const ports = this.#ports
    return { floor: floorAt(ports.state(), ports.now()), time: Math.floor(ports.epochTime()) }
  }

  /** A floor that this node's own clock no longer explains was fixed while that clock was wrong. */
  async #correctFloor(obstacles: readonly Obstacle[]): Promise<void> {
    const stopped = this.#memory.stopped!
    const isWrong = obstacles.some(
      (one) => one.kind === 'floor' && equalBytes(one.key, this.#ports.self.key) && stopped.floor > one.limit,
    )
    if (isWrong) await this.#save({ stopped: { ...stopped, ...this.#readClock() } })
  }

  #pledge(): Pledge | undefined {
    const ports = this.#ports
    const { stopped } = this.#memory
    const entry = stopped === null || !this.#hasStopped ? undefined : ports.entry(stopped.without)
    if (stopped === null || entry === undefined || this.without === undefined) return undefined
    const { height, head } = ports.state()
    const said = {
      ...stopped,
      height,
      head,
      entry,
      ...(this.#request?.futureTime !== undefined && { rewinds: true as const }),
    }
    if (this.#signed === undefined) {
      const voted = this.#votedBeforeSigning ?? ports.votedHeight()
      return { ...said, floor: floorAbove(voted, stopped.floor), signed: null }
    }
    const { statement, signature } = this.#signed
    const signed = { height: statement.record.height, value: statement.block.value, signature }
    return { ...said, floor: signed.height, signed }
  }

  /** @returns what the recovery is waiting for */
  async #advance(): Promise<Obstacle[]> {
    const { self, epochs } = this.#ports
    if (await this.#complete()) return []
    const pledge = this.#pledge()
    if (pledge === undefined) return [{ kind: 'operator', cell: self.cell }]
    const state = this.#ports.state()
    const accept = this.#memory.request?.accept ?? []
    const [own, others, now] = [{ ...self, pledge }, this.pledges, this.#ports.now()]
    const planned = planRecovery({ state, own, others, accept, isKey: epochs.isKey, now })
    if (Array.isArray(planned)) {
      await this.#correctFloor(planned)
      return planned
    }
    if (this.#signed !== undefined && this.#isDead(this.#signed.statement, planned)) {
      await this.#giveUp()
      return this.#advance()
    }
    if (this.#signed === undefined && powerOf(planned.validators, self.key) > 0) {
      // Signers with a much lower floor sign first. If this node's clock is wrong, they refuse before its log has moved.
      const first = others.filter(
        (one) => powerOf(planned.validators, one.key) > 0 && one.pledge.floor + floorSpread(state) < pledge.floor,
      )
      if (first.length > 0) return first.map(({ cell, key }) => ({ kind: 'unsigned', cell, key }))
      if (!(await this.#ports.isCurrent()) || this.#ports.state() !== state) return [{ kind: 'catching-up' }]
      await this.#sign(planned)
      if (await this.#complete()) return []
    }
    const { operators } = this.#signed?.statement.state ?? planned
    const isUnsigned = (key: Uint8Array): boolean =>
      this.#signed === undefined || this.#signatureOf(key, this.#signed.statement) === undefined
    return operators.flatMap(({ cell, validators }) =>
      validators.filter(isUnsigned).map((key): Obstacle => ({ kind: 'unsigned', cell, key })),
    )
  }

  async #sign(state: MeshState): Promise<void> {
    // A node signs only above every height at which it has voted or signed. Its next pledge tells the others.
    if (state.height + 1 <= this.#ports.votedHeight()) return
    // A higher floor without a signature tells the others that this node will never sign the statement. They would move
    // their logs to a later one, and could then not vote after the statement that this node completes.
    this.#votedBeforeSigning = this.#ports.votedHeight()
    try {
      await this.#ports.voteFrom(state.height + 2)
      await this.#save({ signed: encodedState(state).bytes })
      await this.#recallSignature()
    } finally {
      this.#votedBeforeSigning = undefined
    }
  }

  async #recallSignature(): Promise<void> {
    const { signed } = this.#memory
    if (signed === null || this.#signed !== undefined) return
    const statement = statementOf(stateCodec.decode(signed), this.#ports.epochs)
    // Another node may complete the statement after this one has given it up.
    await this.#trust({ height: statement.record.height, cid: statement.block.value })
    this.#signed = { statement, signature: await this.#ports.sign(DOMAIN.vote, signedBody(statement)) }
  }

  /** The write-ahead log stays ahead, so the next statement that this node signs is higher. */
  async #giveUp(): Promise<void> {
    await this.#save({ signed: null })
    this.#signed = undefined
  }

  /** Whether a statement lacks a signature that will never come, now that the pledges lead to another one. */
  #isDead(statement: Statement, planned: MeshState): boolean {
    if (equalBytes(cidOfState(statement.state), cidOfState(planned))) return false
    const { height } = statement.record
    return statement.state.validators.some(({ key }) => {
      if (this.#signatureOf(key, statement) !== undefined) return false
      const pledge = this.#heard.get(hex(key))?.standing.pledge
      const hasMovedOn = (pledge?.floor ?? 0) > height || (pledge?.signed?.height ?? 0) >= height
      return hasMovedOn || powerOf(planned.validators, key) === 0
    })
  }

  #signatureOf(key: Uint8Array, statement: Statement): Uint8Array | undefined {
    if (equalBytes(key, this.#ports.self.key)) return this.#signed?.signature
    const signed = this.#heard.get(hex(key))?.standing.pledge?.signed ?? undefined
    if (signed === undefined || !equalBytes(signed.value, statement.block.value)) return undefined
    const isValid = this.#ports.epochs.verify(key, DOMAIN.vote, signedBody(statement), signed.signature)
    return isValid ? signed.signature : undefined
  }

  /** Follows the statement that this node has signed, if all of its validators have signed it. */
  async #complete(): Promise<boolean> {
    if (this.#signed === undefined) return false
    const { statement } = this.#signed
    const signatures = statement.state.validators.flatMap(({ key }) => {
      const signature = this.#signatureOf(key, statement)
      return signature === undefined ? [] : [{ validator: key, signature }]
    })
    if (signatures.length < statement.state.validators.length) return false
    // A request that names a later epoch than the signers have would outlive its recovery, and begin another one.
    const { request } = this.#memory
    const { after } = statement.record
    if (request !== null && request.at > after) await this.#save({ request: { ...request, at: after } })
    await this.#follow(sealRecovery(statement, signatures))
    return true
  }

  #save(changes: Changes | ((memory: RecoveryMemory) => Changes)): Promise<void> {
    return this.#writes.run(async () => {
      const memory = { ...this.#memory, ...(typeof changes === 'function' ? changes(this.#memory) : changes) }
      await this.#ports.save(memory)
      this.#memory = memory
    })
  }
}
