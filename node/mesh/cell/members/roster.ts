import { randomBytes } from 'node:crypto'
import { EventEmitter } from 'node:events'
import {
  certificateOf,
  configurationOf,
  generationOf,
  hasRoster,
  isNodeUnconfirmed,
  isOutsiderUnconfirmed,
  isRosterWhole,
  LEFT,
  memberByRaftId,
  memberChangedBy,
  memberGrantMore,
  memberOf,
  members,
  requestOf,
  revocationOf,
  roster,
  rosterDerive,
  rosterEntry,
  rosterGrant,
  type Origin,
  type RosterEntry,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import type { MeshState } from '../../../../consensus/chain/types.ts'
import { TICKET_NONCE_BYTES, type Certificate, type Right } from '../../../../protocols/admission/index.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { folded, givenFound, type OwnRoster } from '../../membership/index.ts'
import type { CellServiceInit } from '../init.ts'
import type { AttestingState } from '../types.ts'
import { hasVote, issueRequest, originOf } from './membership-queries.ts'

/** The lifetime of the made-up ticket with which a certificate is committed. */
const TICKET_MS = 86_400_000
/** A certificate is dated by its issuer's clock, which may differ this much from that of the cell. */
const CLOCK_MARGIN_MS = 60_000
const MAX_ADOPTING = 4096

export interface RosterEvents {
  /** The cell has revoked the node. */
  revoked: [peerId: string]
  /** The node has left, and no longer votes. */
  left: [peerId: string]
}

export interface CellRosterInit extends Pick<CellServiceInit, 'membership' | 'now'> {
  state: AttestingState
  log: Pick<Log, 'debug'>
}

/** The roster on a running full node: it reads entries, reports departures, and proposes what the roster lacks. */
export class CellRoster implements OwnRoster {
  readonly events = new EventEmitter<RosterEvents>()
  readonly origin: Origin
  readonly #init: CellRosterInit
  readonly #adopting = new Map<string, Certificate>()
  #givenFound: string | undefined
  /** The chain's revocations, and the list with which the state was last compared. */
  #onChain: MeshState['revoked'] = []
  #compared: MeshState['revoked'] | undefined
  /** The last entry of the state in which this node has looked for rights to claim. */
  #claimedAt = 0
  #tending: Promise<void> | undefined

  constructor(init: CellRosterInit) {
    this.#init = init
    this.origin = originOf(init.membership)
  }

  get hasState(): boolean {
    return this.#init.state.applied > 0
  }

  get isLeader(): boolean {
    return this.#init.state.isLeader
  }

  get leader(): string | undefined {
    return memberByRaftId(this.#tree, this.#init.state.leadership.leader)?.peerId
  }

  isRevoked(peerId: string): boolean {
    return revocationOf(this.#tree, peerId) !== undefined
  }

  entry(peerId: string): RosterEntry | undefined {
    const tree = this.#tree
    const entry = rosterEntry(tree, this.origin, peerId)
    if (entry?.status !== 'left') return entry
    const isOut = hasRoster(tree) && !hasVote(configurationOf(tree), memberOf(tree, peerId)!.id)
    return isOut ? entry : { ...entry, status: 'active', since: 0 }
  }

  fullNodes(): string[] {
    return roster(this.#tree, this.origin)
      .flatMap(({ peerId, role }) => (role === 'full' ? [peerId] : []))
      .toArray()
  }

  mayHaveLost({ issued }: Certificate): boolean {
    const generation = generationOf(this.#tree)
    if (generation === undefined) return false
    return issued > generation.previous.time - CLOCK_MARGIN_MS && issued < generation.time
  }

  isUnconfirmed(peerId: string, certificate: Certificate | undefined): boolean {
    return isNodeUnconfirmed(this.#tree, this.origin, peerId, certificate)
  }

  isOutsiderUnconfirmed(peerId: string, cell: string): boolean {
    return isOutsiderUnconfirmed(this.#tree, peerId, cell)
  }

  adopt(certificate: Certificate): void {
    if (this.#adopting.size < MAX_ADOPTING) this.#adopting.set(certificate.subject, certificate)
    void this.tend()
  }

  /** Call it with the keys that a turn has changed. Without them, as after a snapshot, it looks at these peers. */
  changed(keys: readonly string[] | undefined, connected: () => string[]): void {
    const isAnybody = keys === undefined || keys.includes('meta/configuration') || keys.includes('meta/roster')
    for (const peerId of new Set([
      ...(keys?.flatMap((key) => memberChangedBy(key) ?? []) ?? []),
      ...(isAnybody ? connected() : []),
    ]))
      this.report(peerId)
  }

  /** Emits the event for a node that no longer belongs to the cell. */
  report(peerId: string): void {
    if (this.isRevoked(peerId)) this.events.emit('revoked', peerId)
    else if (memberOf(this.#tree, peerId)?.reason === LEFT && this.entry(peerId)?.status === 'left')
      this.events.emit('left', peerId)
  }

  /** Call it with each new state of the chain. */
  recorded({ resolutions, revoked }: Pick<MeshState, 'resolutions' | 'revoked'>): void {
    this.#onChain = revoked
    this.#givenFound = givenFound(this.origin.cell, resolutions)
    if (this.#lacksFound) void this.tend()
  }

  /** Has the cell store its roster, unless it does so already. @throws {CodedError} E_NO_QUORUM, E_OUTCOME_UNKNOWN */
  async start(): Promise<void> {
    const request = requestOf(rosterDerive, { cell: this.origin.cell, founders: [...this.origin.founders] })
    while (!isRosterWhole(this.#tree)) await this.#init.state.submit(request)
  }

  /** Proposes what is due. It never rejects, because the next call tries again. */
  tend(): Promise<void> {
    return (this.#tending ??= this.#proposeDue()
      .catch((error: unknown) => this.#init.log.debug('the roster was not changed', { reason: messageOf(error) }))
      .finally(() => (this.#tending = undefined)))
  }

  async #proposeDue(): Promise<void> {
    const { state, membership } = this.#init
    if (state.leadership.leader === 0) return
    const { certificate: own, self } = membership
    // The first node of a cell has its certificate from another cell, and a restore may have lost that of any node.
    if (own !== undefined && this.#isCurrentMember(self.peerId) && certificateOf(this.#tree, self.peerId) === undefined)
      await this.commit(own)
    for (const [peerId, certificate] of this.#adopting) {
      await this.commit(certificate)
      this.#adopting.delete(peerId)
    }
    await this.#claimRights()
    if (!state.isLeader) return
    await this.#repeatRevocations()
    // The founder of a new cell must be its member first.
    if (!this.#isCurrentMember(self.peerId)) return
    await this.start()
    if (this.#lacksFound) await state.submit(requestOf(rosterGrant, { peerId: this.#givenFound!, by: self.peerId }))
  }

  /**
   * A voter takes the right to invite, and `found` if any member has ever had it, so that no right is lost with one
   * machine. That gives a thief nothing new, because every full node can write to the state.
   */
  async #claimRights(): Promise<void> {
    const { state, membership } = this.#init
    const [{ peerId }, tree] = [membership.self, this.#tree]
    if (this.#claimedAt === state.applied || memberOf(tree, peerId)?.status !== 'voter' || !isRosterWhole(tree)) return
    const [at, has] = [state.applied, (one: string, right: Right) => this.entry(one)?.rights.includes(right) === true]
    const holders = () => [...this.origin.founders, ...members(tree)].filter((one) => has(one.peerId, 'found'))
    if (!has(peerId, 'found') && holders().length > 0)
      await state.submit(requestOf(rosterGrant, { peerId, by: peerId }))
    else if (!has(peerId, 'issue')) await state.submit(requestOf(memberGrantMore, { peerId, by: peerId }))
    this.#claimedAt = at
  }

  /** A restore or a recovery may have lost revocations that the cell had told the chain. */
  async #repeatRevocations(): Promise<void> {
    const { state, membership } = this.#init
    const [revoked, by] = [this.#onChain, membership.self.peerId]
    if (revoked === this.#compared || generationOf(this.#tree) === undefined) return
    for (const peerId of revoked.flatMap(({ cell, subject }) => (cell === this.origin.cell ? peerIdOf(subject) : [])))
      if (peerId !== by && !this.isRevoked(peerId))
        await state.submit({ type: 'certificate-revoke', peerId, by, reason: 'revoked in an earlier generation' })
    this.#compared = revoked
  }

  /** Commits a certificate as the only use of a ticket that never existed. */
  async commit(certificate: Certificate): Promise<void> {
    const { state, now = machineTime } = this.#init
    const { subject, issuer, name } = certificate
    if (this.isRevoked(issuer) || this.isRevoked(subject)) return
    await state.read()
    if (certificateOf(this.#tree, subject) !== undefined || this.entry(subject)?.status === 'left') return
    const ticket = { issuer, nonce: randomBytes(TICKET_NONCE_BYTES), uses: 1, expires: Math.floor(now()) + TICKET_MS }
    const request = (held: string) => issueRequest({ ticket, certificate, issuer, name: held })
    await state.submit(request(folded(name))).catch((error: unknown) => {
      // Another node has taken the name since, and the key tells the two apart.
      if (codeOf(error) !== 'E_NAME_TAKEN') throw error
      return state.submit(request(subject))
    })
  }

  get #lacksFound(): boolean {
    const peerId = this.#givenFound
    return (
      peerId !== undefined && this.#isCurrentMember(peerId) && this.entry(peerId)?.rights.includes('found') === false
    )
  }

  #isCurrentMember(peerId: string): boolean {
    return (memberOf(this.#tree, peerId)?.status ?? 'removed') !== 'removed'
  }

  get #tree(): Tree {
    return this.#init.state.tree
  }
}
