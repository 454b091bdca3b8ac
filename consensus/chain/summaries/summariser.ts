import { sha256 } from '../../../protocols/shared/sha256.ts'
import type { Clock } from '../../bft/ports.ts'
import { equalBytes } from '../../light/bytes.ts'
import type { MemberSignature } from '../attestation-codec.ts'
import { BuiltSummaries } from './built-summaries.ts'
import { hex } from '../cid.ts'
import { maxAgeMs } from '../freshness.ts'
import { MAX_RHYTHMS } from '../limits.ts'
import { isReadable, reportersAfter } from '../reports.ts'
import { DOMAIN, type Verify } from '../signed-bytes.ts'
import { SiteReports, type HeldReport } from '../site-reports.ts'
import { hasSummaries } from '../sites.ts'
import { MAX_RELAYED_REPORTS, type CellMessage, type SummaryProposal } from './summary-messages.ts'
import {
  compareSiteReports,
  groupsOf,
  maxReports,
  sealSummary,
  summarise,
  summaryCodec,
  type Roster,
  type SignedSummary,
  type SiteReport,
  type Summary,
} from './summary.ts'
import type { MeshState } from '../types.ts'
import { includesKey } from '../validators.ts'

/** How long a proposer waits for late sites after the first report of an epoch. */
const WAIT_MS = 1000
/** Each member lets those before it try for this long before it proposes. */
const TURN_MS = 400
/** The least time between two proposals of one member for one epoch. */
const GAP_MS = 250
/** Reports and proposals are kept for this many epochs after the last final one. */
const EPOCHS_AHEAD = 2

export interface SummariserInit {
  readonly cell: string
  readonly self: Uint8Array
  readonly clock: Clock
  /** The clock that reports are dated by, in Unix milliseconds. The default is the time of the last epoch. */
  readonly timeOfDay?: () => number
  readonly state: () => MeshState
  /** The sites that the cell has agreed on; undefined while this node does not know them. */
  readonly roster: () => Roster | undefined
  readonly isConnected: (member: Uint8Array) => boolean
  /** Signs under {@link DOMAIN.summary}. */
  readonly sign: (body: Uint8Array) => Promise<Uint8Array>
  readonly verify: Verify
  /** @returns undefined for bytes that are no valid report of a site */
  readonly open: (envelope: Uint8Array) => SiteReport | undefined
  /** Sends a message to the other full nodes of the cell. */
  readonly tell: (message: CellMessage) => void
  /** Sends a signed summary to the mesh. The caller passes it to `certified` too. */
  readonly publish: (envelope: Uint8Array) => void
}

interface Built {
  readonly summary: Summary
  readonly body: Uint8Array
  readonly hash: Uint8Array
}

interface OwnProposal extends Built {
  readonly at: number
  readonly signatures: Map<string, MemberSignature>
  isPublished: boolean
}

interface Certified {
  readonly summary: SignedSummary
  readonly envelope: Uint8Array
  readonly at: number
}

/**
 * Makes a cell's summaries on one of its full nodes (adr/0004-summaries-by-cell.md). The first connected member
 * proposes a set of reports. Each member rebuilds the summary from reports that it has verified itself, and signs it.
 * The others propose in turn if no summary appears, or if it has fewer reports than they hold.
 */
export class Summariser {
  readonly #init: SummariserInit
  readonly #reports = new SiteReports((report) => this.#isTooOld(report))
  /** The latest unanswered proposal of each member, by key in hex. */
  readonly #pending = new Map<string, SummaryProposal>()
  /** The roster with which a proposal was found wrong. Only another roster is worth building it again. */
  readonly #refused = new WeakMap<SummaryProposal, Roster>()
  readonly #built = new BuiltSummaries()
  #own: OwnProposal | undefined
  /** The latest summary of this cell for each open epoch. */
  readonly #certified = new Map<number, Certified>()
  #height = -1
  /** When this member first held a report for the current epoch. */
  #firstAt: number | undefined
  /** Since when the mesh lacks a summary that this member could make. */
  #dueAt: number | undefined
  #timer: { at: number; cancel: () => void } | undefined
  #isStopped = false

  constructor(init: SummariserInit) {
    this.#init = init
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** Takes a verified report of a node of this cell. */
  report(report: SiteReport, isProposed = false): void {
    const state = this.#init.state()
    if (report.epoch < state.height || report.epoch > state.height + EPOCHS_AHEAD || !isReadable(report, state)) return
    this.#reports.put(report, this.#init.clock.now(), isProposed)
    // A look costs time for each site, so a large cell handles its reports in batches.
    this.#lookIn((this.#init.roster()?.keys.size ?? 0) >> 4)
  }

  /** Takes a summary of this cell that a majority has signed. */
  certified(summary: SignedSummary, envelope: Uint8Array): void {
    const { height } = this.#init.state()
    if (summary.epoch <= height || summary.epoch > height + EPOCHS_AHEAD) return
    this.#built.certified(summary, envelope)
    this.#certified.set(summary.epoch, { summary, envelope, at: this.#init.clock.now() })
    this.#lookIn(0)
  }

  /** Handles a message of another node. Only the members that the chain lists for the cell are heard. */
  receive(from: Uint8Array, message: CellMessage): void {
    if (!includesKey(this.#members, from)) return
    if (message.type === 'proposal') return this.#proposed(from, message)
    if (message.type === 'reports') return this.#relayed(message.envelopes)
    const own = this.#own
    if (own === undefined || own.isPublished || !equalBytes(own.hash, message.hash)) return
    if (message.type === 'want') {
      const envelopes = message.digests.flatMap((digest) => this.#reports.find(digest)?.bytes ?? [])
      this.#init.tell({ type: 'reports', envelopes })
    } else if (this.#init.verify(from, DOMAIN.summary, own.body, message.signature)) {
      this.#signed(own, [from, message.signature])
    }
  }

  /** @returns the envelopes of the reports with this Merkle root, if this node has lately built their summary */
  reportsOf(root: Uint8Array): readonly Uint8Array[] | undefined {
    return this.#built.find(root)
  }

  /** Does what is due. Call it after each epoch, and when the roster changes. */
  look(): void {
    const state = this.#init.state()
    if (this.#isStopped || !hasSummaries(state.policy)) return
    if (state.height !== this.#height) this.#enter(state.height)
    const roster = this.#init.roster()
    if (roster === undefined) return
    for (const [member, proposal] of this.#pending)
      if (this.#answer(member, proposal, roster)) this.#pending.delete(member)
    if (includesKey(this.#members, this.#init.self)) this.#lead(state, roster)
  }

  get #members(): readonly Uint8Array[] {
    return this.#init.state().operators.find(({ cell }) => cell === this.#init.cell)?.members ?? []
  }

  #isTooOld({ time }: SiteReport): boolean {
    const state = this.#init.state()
    return (this.#init.timeOfDay?.() ?? state.time) - time > maxAgeMs(state.policy)
  }

  #enter(height: number): void {
    this.#height = height
    this.#reports.enter(height)
    this.#built.enter(height, this.#members)
    this.#own = this.#firstAt = this.#dueAt = undefined
    for (const epoch of this.#certified.keys()) if (epoch <= height) this.#certified.delete(epoch)
    for (const [member, { epoch }] of this.#pending) if (epoch < height) this.#pending.delete(member)
  }

  #lookIn(ms: number): void {
    const { clock } = this.#init
    const at = clock.now() + ms
    if (this.#isStopped || (this.#timer !== undefined && this.#timer.at <= at)) return
    this.#timer?.cancel()
    const run = (): void => {
      this.#timer = undefined
      this.look()
    }
    this.#timer = { at, cancel: clock.after(Math.ceil(ms), run) }
  }

  #lead(state: MeshState, roster: Roster): void {
    const { clock, self, isConnected } = this.#init
    const [now, epoch] = [clock.now(), state.height + 1]
    const most = maxReports(reportersAfter(state))
    const reports = this.#reports.select(epoch, roster, { now, most, rhythm: state.policy.rhythm })
    if (reports.length === 0) return void (this.#dueAt = undefined)
    this.#firstAt ??= now
    const waitMs = this.#firstAt + WAIT_MS - now
    if (waitMs > 0 && this.#reports.isIncomplete(epoch, roster)) return this.#lookIn(waitMs)
    const turn = this.#members
      .filter((key) => equalBytes(key, self) || isConnected(key))
      .findIndex((key) => equalBytes(key, self))
    const last = this.#certified.get(epoch)
    const freshMs = last === undefined ? 0 : last.at + last.summary.periodMs - now
    if (last !== undefined && freshMs > 0 && last.summary.size >= reports.length) {
      this.#dueAt = undefined
      return this.#lookIn(freshMs)
    }
    this.#dueAt ??= now
    const dueMs = Math.max(this.#dueAt + turn * TURN_MS, (this.#own?.at ?? -Infinity) + GAP_MS) - now
    if (dueMs > 0) return this.#lookIn(dueMs)
    this.#offer(this.#build(reports, roster), reports, last)
  }

  /** Repeats the last summary if it is still right, so that the mesh knows that the cell is alive. */
  #offer(built: Built, reports: readonly HeldReport[], last: Certified | undefined): void {
    const { clock, self, sign, tell, publish } = this.#init
    const { summary, hash, body } = built
    if (last !== undefined && equalBytes(summaryCodec.encode(bodyOf(last.summary)), body)) return publish(last.envelope)
    const former = this.#own?.isPublished === false && equalBytes(this.#own.hash, hash) ? this.#own : undefined
    // A cell without a majority repeats its proposal only once a period.
    const repeatMs = former === undefined ? 0 : former.at + summary.periodMs - clock.now()
    if (repeatMs > 0) return this.#lookIn(repeatMs)
    const own = { ...built, at: clock.now(), signatures: former?.signatures ?? new Map(), isPublished: false }
    this.#own = own
    this.#built.proposed(hex(self), summary.root, reports)
    const digests = reports.map(({ digest }) => digest)
    if (this.#members.length > 1) tell({ type: 'proposal', epoch: summary.epoch, hash, digests })
    void sign(body).then((signature) => this.#signed(own, [self, signature]))
    this.#lookIn(GAP_MS)
  }

  #signed(own: OwnProposal, share: MemberSignature): void {
    own.signatures.set(hex(share[0]), share)
    if (this.#isStopped || own.isPublished || own.signatures.size * 2 <= this.#members.length) return
    own.isPublished = true
    this.#init.publish(sealSummary(own.body, [...own.signatures.values()]))
  }

  #proposed(from: Uint8Array, proposal: SummaryProposal): void {
    const { height } = this.#init.state()
    if (proposal.epoch < height || proposal.epoch > height + EPOCHS_AHEAD) return
    this.#pending.set(hex(from), proposal)
    const missing = proposal.digests.filter((digest) => this.#reports.find(digest) === undefined)
    for (let at = 0; at < missing.length && includesKey(this.#members, this.#init.self); at += MAX_RELAYED_REPORTS)
      this.#init.tell({ type: 'want', hash: proposal.hash, digests: missing.slice(at, at + MAX_RELAYED_REPORTS) })
    this.look()
  }

  #relayed(envelopes: readonly Uint8Array[]): void {
    const wanted = new Set([...this.#pending.values()].flatMap(({ digests }) => digests.map(hex)))
    for (const envelope of envelopes) {
      const digest = sha256(envelope)
      const isNeeded = wanted.has(hex(digest)) && this.#reports.find(digest) === undefined
      const report = isNeeded ? this.#init.open(envelope) : undefined
      if (report !== undefined && this.#init.roster()?.keys.has(hex(report.author)) === true) this.report(report, true)
    }
  }

  /** @returns false if the proposal must wait for reports or for the roster, or if it is wrong */
  #answer(member: string, proposal: SummaryProposal, roster: Roster): boolean {
    if (this.#refused.get(proposal) === roster) return false
    const { epoch, hash, digests } = proposal
    const reports = digests.flatMap((digest) => this.#reports.find(digest) ?? []).sort(compareSiteReports)
    const sites = new Set(
      reports.filter((one) => one.epoch === epoch && roster.keys.has(one.site)).map(({ site }) => site),
    )
    if (sites.size === 0 || sites.size !== digests.length) return false
    if (reports.some((report) => this.#isTooOld(report))) return false
    if (groupsOf(reports).length > MAX_RHYTHMS) return false
    const built = this.#build(reports, roster)
    if (!equalBytes(built.hash, hash)) {
      this.#refused.set(proposal, roster)
      return false
    }
    this.#built.proposed(member, built.summary.root, reports)
    const { self, sign, tell } = this.#init
    if (includesKey(this.#members, self))
      void sign(built.body).then((signature) => this.#isStopped || tell({ type: 'share', hash, signature }))
    return true
  }

  #build(reports: readonly SiteReport[], roster: Roster): Built {
    const { mesh, policy } = this.#init.state()
    const summary = summarise({ mesh, cell: this.#init.cell, roster }, reports, policy)
    const body = summaryCodec.encode(summary)
    return { summary, body, hash: sha256(body) }
  }
}

function bodyOf({ size: _size, signers: _signers, ...summary }: SignedSummary): Summary {
  return summary
}
