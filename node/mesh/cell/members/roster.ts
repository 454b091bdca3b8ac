import { randomBytes } from 'node:crypto'
import { EventEmitter } from 'node:events'
import {
  certificateOf,
  configurationOf,
  generationOf,
  hasRoster,
  isRosterWhole,
  LEFT,
  memberByRaftId,
  memberChangedBy,
  memberOf,
  members,
  neededVersion,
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
import { TICKET_NONCE_BYTES, type Certificate } from '../../../../protocols/admission/index.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { folded, givenFound, type OwnRoster } from '../../membership/index.ts'
import type { CommandVersions } from '../command-versions.ts'
import type { CellServiceInit } from '../init.ts'
import type { AttestingState } from '../types.ts'
import { hasVote, issueRequest, originOf } from './membership-queries.ts'

/** A cell to which a full node was admitted this recently may still be waiting for nodes of an earlier release. */
const SETTLED_MS = 86_400_000
/** A member that leaves has stopped within this time. */
export const LEAVING_MS = 10_000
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
  versions: Pick<CommandVersions, 'of' | 'hasAnnouncedBelow'>
  log: Pick<Log, 'debug'>
}

/** The roster on a running full node: it reads entries, reports departures, and proposes what the roster lacks. */
export class CellRoster implements OwnRoster {
  readonly events = new EventEmitter<RosterEvents>()
  readonly origin: Origin
  readonly #init: CellRosterInit
  readonly #adopting = new Map<string, Certificate>()
  /** The node that last kept the roster from starting. It is looked at first, which saves reading all certificates. */
  #outdated: string | undefined
  #givenFound: string | undefined
  /** The chain's revocations, and the list with which the state was last compared. */
  #onChain: MeshState['revoked'] = []
  #compared: MeshState['revoked'] | undefined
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

  get outdated(): string | undefined {
    return this.#outdated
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

  /**
   * Starts the roster, unless a full node of the cell may run an earlier release.
   *
   * @returns whether the cell stores its roster
   * @throws {CodedError} E_NO_QUORUM, E_OUTCOME_UNKNOWN
   */
  async start(): Promise<boolean> {
    const { state } = this.#init
    if (!hasRoster(this.#tree) && !(await this.#isKnownToAll())) return false
    const request = requestOf(rosterDerive, { cell: this.origin.cell, founders: [...this.origin.founders] })
    try {
      while (!isRosterWhole(this.#tree)) await state.submit(request)
    } catch (error) {
      if (codeOf(error) !== 'E_MEMBER_OUTDATED') throw error
    }
    return hasRoster(this.#tree)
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
      await this.#commit(own)
    for (const [peerId, certificate] of this.#adopting) {
      await this.#commit(certificate)
      this.#adopting.delete(peerId)
    }
    if (!state.isLeader) return
    await this.#repeatRevocations()
    if (!this.#isDue || !(await this.start()) || !this.#lacksFound) return
    await state.submit(requestOf(rosterGrant, { peerId: this.#givenFound!, by: self.peerId }))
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

  /** Commits a certificate by the command that all releases know, as the only use of a ticket that never existed. */
  async #commit(certificate: Certificate): Promise<void> {
    const { state, now = machineTime } = this.#init
    const { subject, issuer, name } = certificate
    if (this.isRevoked(issuer) || this.isRevoked(subject)) return
    await state.read()
    if (certificateOf(this.#tree, subject) !== undefined || this.entry(subject)?.status === 'left') return
    const ticket = { issuer, nonce: randomBytes(TICKET_NONCE_BYTES), uses: 1, expires: Math.floor(now()) + SETTLED_MS }
    const request = (held: string) => issueRequest({ ticket, certificate, issuer, name: held })
    await state.submit(request(folded(name))).catch((error: unknown) => {
      // Another node has taken the name since, and the key tells the two apart.
      if (codeOf(error) !== 'E_NAME_TAKEN') throw error
      return state.submit(request(subject))
    })
  }

  get #isDue(): boolean {
    const tree = this.#tree
    if (this.#lacksFound) return true
    if (isRosterWhole(tree)) return false
    if (neededVersion(tree) >= rosterDerive.since) return true
    const all = [...members(tree)]
    return all.some(({ reason }) => reason === LEFT) || (all.length > 0 && all.every(({ since }) => this.#isOld(since)))
  }

  get #lacksFound(): boolean {
    const peerId = this.#givenFound
    return (
      peerId !== undefined && this.#isCurrentMember(peerId) && this.entry(peerId)?.rights.includes('found') === false
    )
  }

  /** The proposal itself waits for the members. This also covers full nodes that have yet to join, or to join again. */
  async #isKnownToAll(): Promise<boolean> {
    if (this.#init.versions.hasAnnouncedBelow(rosterDerive.since)) return false
    if (this.#outdated !== undefined && (await this.#mayBeOutdated(this.#outdated))) return false
    for (this.#outdated of this.fullNodes()) if (await this.#mayBeOutdated(this.#outdated)) return false
    this.#outdated = undefined
    return true
  }

  async #mayBeOutdated(peerId: string): Promise<boolean> {
    const { membership, versions } = this.#init
    const entry = rosterEntry(this.#tree, this.origin, peerId)
    // A member that has just left still gets the log, and would halt at a new command before it has answered `leave`.
    const isLeaving = entry?.status === 'left' && !this.#isOld(entry.since, LEAVING_MS)
    if (entry === undefined || (entry.status !== 'active' && !isLeaving) || peerId === membership.self.peerId)
      return false
    const version = await versions.of(peerId)
    if (version === undefined && isLeaving) return false
    if (version !== undefined) return version < rosterDerive.since
    return this.#isCurrentMember(peerId) || !this.#isOld(entry.since || membership.genesis.created)
  }

  #isOld(time: number, ageMs = SETTLED_MS): boolean {
    return (this.#init.now ?? machineTime)() - time > ageMs
  }

  #isCurrentMember(peerId: string): boolean {
    return (memberOf(this.#tree, peerId)?.status ?? 'removed') !== 'removed'
  }

  get #tree(): Tree {
    return this.#init.state.tree
  }
}
