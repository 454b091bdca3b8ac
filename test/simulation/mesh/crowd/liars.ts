import { DOMAIN, hex, type ComplexQ30 } from '../../../../consensus/chain/index.ts'
import { reportersAfter } from '../../../../consensus/chain/reports.ts'
import { rosterOf } from '../../../../consensus/chain/site-reports.ts'
import { cellMessageCodec, MAX_RELAYED_REPORTS } from '../../../../consensus/chain/summaries/summary-messages.ts'
import {
  compareSiteReports,
  maxReports,
  sealSummary,
  summarise,
  summaryCodec,
  type SiteReport,
} from '../../../../consensus/chain/summaries/summary.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import type { Member, MemberInit } from './member.ts'
import { noCounts, peerNamed, token, type Peer } from './world.ts'

type Share = readonly [key: Uint8Array, signature: Uint8Array]

/** Every liar claims this T, because it lies in the middle of the sites that are in step. */
const CLAIMED: ComplexQ30 = [Math.round(0.9 * 2 ** 30), 0]
/** The thief forges when most reports have arrived. */
const FORGE_AFTER_MS = 200
const SILENT = { enter() {}, report() {}, receive() {}, summary() {} }

const sharesOf = (signers: readonly Peer[], body: Uint8Array): Share[] =>
  signers.map(({ key }) => [key, token(key, DOMAIN.summary, body)])

export function silentMember({ peer }: MemberInit): Member {
  return { ...SILENT, peer }
}

/** An operator that signs summaries of invented sites with all its members' keys, and tells each node another one. */
export function lyingOperator({ world, cell, peer, publish }: MemberInit): Member {
  const { dice, mesh } = world
  const roster = rosterOf([peer.key])
  const invent = (epoch: number, size: number): Uint8Array => {
    const report = world.openReport(peer, world.report(peer, epoch, CLAIMED))!
    const summary = summarise({ mesh, cell: cell.name, roster }, Array<SiteReport>(size).fill(report))
    const body = summaryCodec.encode({ ...summary, sites: size })
    return sealSummary(body, sharesOf(cell.members, body))
  }
  return {
    ...SILENT,
    peer,
    enter(state) {
      const most = maxReports(reportersAfter(state))
      for (const size of [1, dice.whole(2, most), most, Math.min(most + 1, 2048)])
        publish(invent(state.height + 1, size), () => dice.chance(0.6))
    },
  }
}

/** A thief who holds the first members of a cell, and tries to get a summary that claims more sites in step. */
export class Thief implements Member {
  readonly peer: Peer
  readonly #init: MemberInit
  readonly #held: readonly Peer[]
  readonly #heard = new Map<number, Map<string, SiteReport>>()
  #proposed = new Map<string, { body: Uint8Array; shares: Map<string, Share> }>()
  #forged: Uint8Array | undefined
  #relayed: readonly Uint8Array[] = []

  constructor(init: MemberInit) {
    this.#init = init
    this.peer = init.peer
    this.#held = init.cell.members.slice(0, init.world.options.stolen)
  }

  enter({ height }: { height: number }): void {
    this.#heard.delete(height - 1)
    this.#init.world.time.later(FORGE_AFTER_MS, () => this.#forge(height + 1))
  }

  report(envelope: Uint8Array): void {
    const report = this.#open(envelope)
    const ofEpoch = this.#heard.get(report.epoch) ?? new Map<string, SiteReport>()
    this.#heard.set(report.epoch, ofEpoch.set(hex(report.author), report))
  }

  receive: Member['receive'] = (from, message) => {
    const { tell, publish, cell } = this.#init
    if (message.type === 'want') tell(cellMessageCodec.encode({ type: 'reports', envelopes: this.#relayed }))
    const own = message.type === 'share' ? this.#proposed.get(hex(message.hash)) : undefined
    if (message.type !== 'share' || own === undefined) return
    own.shares.set(from.peerId, [from.key, message.signature])
    if (own.shares.size * 2 > cell.members.length) publish(sealSummary(own.body, [...own.shares.values()]))
  }

  /** Moves the signatures of a true summary to the forged one. */
  summary: Member['summary'] = (summary) => {
    const [forged, { cell, publish }] = [this.#forged, this.#init]
    if (forged === undefined || summary.cell !== cell.name) return
    this.#forged = undefined
    const { size: _size, signers, ...body } = summary
    const members = signers.map((key) => this.#init.world.member(key)).filter((member) => member !== undefined)
    publish(sealSummary(forged, sharesOf(members, summaryCodec.encode(body))))
  }

  #forge(epoch: number): void {
    const { world, cell, publish, tell } = this.#init
    const heard = [...(this.#heard.get(epoch)?.values() ?? [])]
    if (!heard.some(isInStep)) return
    const changed = heard.map((report) => ({ ...report, t: CLAIMED }))
    const forged = this.#body(changed, cell.sites)
    const accomplices = world.cells.filter(({ isLying }) => isLying).flatMap(({ members }) => members.slice(0, 1))
    const strangers = cell.members.map((_, at) => peerNamed(`stranger ${at}`))
    const others = world.dice.pick([[], accomplices, strangers, cell.sites.slice(-cell.members.length)])!
    const signers = new Set([...this.#held, ...others.filter((other) => !cell.members.includes(other))])
    publish(sealSummary(forged, sharesOf([...signers].slice(0, 16), forged)))
    this.#forged = forged
    const [reports, sites] = world.dice.pick(this.#tricks(epoch, heard))!()
    if (reports.length === 0 || reports.length > sites.length) return
    const body = this.#body(reports, sites)
    const shares = new Map(this.#held.map((held) => [held.peerId, sharesOf([held], body)[0]!]))
    this.#proposed = new Map([[hex(sha256(body)), { body, shares }]])
    this.#relayed = reports.slice(-MAX_RELAYED_REPORTS).map(({ bytes }) => bytes)
    const digests = reports.map(({ bytes }) => sha256(bytes))
    tell(cellMessageCodec.encode({ type: 'proposal', epoch, hash: sha256(body), digests }))
  }

  /** Each trick gives the reports and the roster of a proposal. */
  #tricks(epoch: number, heard: SiteReport[]): (() => [SiteReport[], readonly Peer[]])[] {
    const { world, cell } = this.#init
    const inStep = heard.filter(isInStep)
    const keys = new Set(inStep.map(({ author }) => hex(author)))
    const rest = cell.sites.filter(({ key }) => !keys.has(hex(key)))
    const invented = rest.map((_, at) => peerNamed(`invented ${at}`))
    const made = (author: Peer, signer: Peer): SiteReport => {
      return { ...inStep[0]!, author: author.key, t: CLAIMED, bytes: world.report(author, epoch, CLAIMED, signer) }
    }
    const old = [...(this.#heard.get(epoch - 1)?.values() ?? [])].filter(({ author }) => !keys.has(hex(author)))
    const like = (site: Peer): SiteReport => ({ ...made(site, site), isLight: true })
    return [
      () => [inStep, cell.sites],
      () => [inStep, cell.sites.filter((site) => !rest.includes(site))],
      () => [heard.map((report) => ({ ...report, t: CLAIMED })), cell.sites],
      () => [[...inStep, ...rest.map(() => inStep[0]!)], cell.sites],
      () => [[...inStep, ...old], cell.sites],
      () => [[...inStep, ...invented.map(like)], cell.sites],
      () => [
        [...inStep, ...invented.map(like)],
        [...cell.sites, ...invented],
      ],
      () => [[...inStep, ...rest.map((site) => made(site, invented[0]!))], cell.sites],
    ]
  }

  #body(reports: readonly SiteReport[], sites: readonly Peer[]): Uint8Array {
    const { world, cell } = this.#init
    const roster = rosterOf(sites.map(({ key }) => key))
    const summary = summarise({ mesh: world.mesh, cell: cell.name, roster }, reports.toSorted(compareSiteReports))
    return summaryCodec.encode({ ...summary, epoch: Math.max(...reports.map(({ epoch }) => epoch)) })
  }

  #open(envelope: Uint8Array): SiteReport {
    return this.#init.world.openReport({ counts: noCounts() }, envelope)!
  }
}

export function isInStep({ t }: { t: ComplexQ30 }): boolean {
  return t[0] > 0.8 * 2 ** 30
}
