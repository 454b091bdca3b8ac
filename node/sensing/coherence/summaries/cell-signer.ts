import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { DOMAIN } from '../../../../consensus/chain/signed-bytes.ts'
import { Summariser } from '../../../../consensus/chain/summaries/summariser.ts'
import { cellMessageCodec, type CellMessage } from '../../../../consensus/chain/summaries/summary-messages.ts'
import type { SignedSummary, SiteReport } from '../../../../consensus/chain/summaries/summary.ts'
import type { MeshState } from '../../../../consensus/chain/types.ts'
import { isReport, readReport, type PhaseReport } from '../../../../protocols/phase/index.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf, peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { sign, verify } from '../../../../protocols/shared/signature.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import { changesSites, lightSiteAdd, listedSites, MAX_ADDED_SITES, siteReport } from '../../../mesh/chain/index.ts'
import { reportTime } from '../reports/report-time.ts'
import { CellRoster } from './roster.ts'

export interface CellSignerInit {
  node: EarlyContext
  cell: NonNullable<EarlyContext['cellState']>
  isOfCell: (peerId: string) => boolean
  /** Sends bytes to the other full nodes of the cell. */
  tell: (bytes: Uint8Array) => void
  publish: (envelope: Uint8Array) => void
}

/** Runs the summariser on a full node, and puts the light nodes that report on the cell's list of sites. */
export class CellSigner {
  readonly summariser: Summariser
  /** The number of epochs in a row that lack a summary of this cell, although this node heard a site. */
  uncountedEpochs = 0
  /** The open epochs for which a site has reported. */
  #heard: number[] = []
  readonly #init: CellSignerInit
  readonly #roster: CellRoster
  readonly #unsubscribe: () => void
  #operators: MeshState['operators'] | undefined
  #refreshing: NodeJS.Timeout | undefined
  #isListing = false
  #listed: ReadonlySet<string>

  constructor(init: CellSignerInit) {
    const { node, cell, isOfCell, tell, publish } = init
    const { chain, membership, privateKey, network } = node
    const now = (): number => performance.now()
    this.#init = init
    this.#listed = new Set(listedSites(cell.tree))
    const members = () => chain.state.operators.find((one) => one.cell === membership.self.cell)?.members ?? []
    this.#roster = new CellRoster({
      listed: () => listedSites(cell.tree),
      members: () => members().map(peerIdOf),
      isOfCell,
      now,
    })
    this.summariser = new Summariser({
      cell: membership.self.cell,
      self: privateKey.publicKey.raw,
      clock: { now, after },
      timeOfDay: () => reportTime(node),
      state: () => chain.state,
      roster: () => this.#roster.roster,
      isConnected: (member) => network.libp2p.getConnections(peerOf(member)).length > 0,
      sign: (body) => sign(privateKey, DOMAIN.summary, body),
      verify,
      open: (envelope) => {
        const report = readReport(envelope, chain.state.mesh)
        return isReport(report) ? this.#asSite(envelope, report) : undefined
      },
      tell: (message: CellMessage) => tell(cellMessageCodec.encode(message)),
      publish,
    })
    const refresh = (): void => this.#refreshSoon()
    this.#unsubscribe = cell.subscribe((keys) => void (keys.some(changesSites) && refresh()), refresh)
  }

  get sites(): number {
    return this.#roster.roster?.keys.size ?? 0
  }

  stop(): void {
    this.#unsubscribe()
    clearTimeout(this.#refreshing)
    this.summariser.stop()
  }

  /** Takes a report with a valid signature that its author has just sent. */
  report(envelope: Uint8Array, report: PhaseReport): void {
    const site = this.#asSite(envelope, report)
    if (site === undefined) return
    const freshMs = this.#init.node.config.phase.stale_periods * report.periodMs
    if (this.#roster.hear(peerIdOf(report.author), freshMs)) this.#refreshSoon()
    const { height } = this.#init.node.chain.state
    if (site.epoch === height + 1) this.#heard = [...this.#heard.filter((epoch) => epoch === height), site.epoch]
    this.summariser.report(site)
  }

  /** @returns the reports behind this cell's summary in the final epoch, if this node has built that summary */
  final(state: MeshState, own: SignedSummary | undefined): readonly Uint8Array[] | undefined {
    this.uncountedEpochs = own === undefined && this.#heard.includes(state.height - 1) ? this.uncountedEpochs + 1 : 0
    const reports = own && this.summariser.reportsOf(own.root)
    if (state.operators !== this.#operators && listedSites(this.#init.cell.tree).length === 0) this.#roster.refresh()
    this.#operators = state.operators
    this.summariser.look()
    this.#list()
    return reports
  }

  /** A key on the list proves nothing, so this node must have verified the author's certificate itself. */
  #asSite(envelope: Uint8Array, report: PhaseReport): SiteReport | undefined {
    const { node, isOfCell } = this.#init
    const peerId = peerIdOf(report.author)
    const site = report.epoch > 0 && isOfCell(peerId) ? siteReport(report, envelope) : undefined
    return site && node.membership.member(peerId)?.role === (site.isLight ? 'light' : 'full') ? site : undefined
  }

  /** The roster costs a hash for each site, so a large cell handles its changes in batches. */
  #refreshSoon(): void {
    this.#refreshing ??= setTimeout(() => {
      this.#refreshing = undefined
      this.#roster.refresh()
      this.#logRemovals()
      this.summariser.look()
      this.#list()
    }, this.sites >> 3)
  }

  /** One member can shorten the list, which moves weight to the other sites. It cannot keep that out of the others' logs. */
  #logRemovals(): void {
    const { node, cell } = this.#init
    const listed = new Set(listedSites(cell.tree))
    const removed = [...this.#listed].filter((peerId) => !listed.has(peerId))
    this.#listed = listed
    if (removed.length === 0) return
    const sites = removed.map((peerId) => node.membership.member(peerId)?.name ?? peerId).join(' ')
    node.log
      .forComponent('kairos:summary')
      .info('signal sites were removed from the cell', { sites, left: listed.size })
  }

  /** Full nodes put themselves on the list. After a failure, the next epoch tries again. */
  #list(): void {
    const { node, cell } = this.#init
    if (this.#isListing) return
    const lights = this.#roster.unlisted.filter((peerId) => node.membership.member(peerId)?.role === 'light')
    if (lights.length === 0) return
    this.#isListing = true
    void cell
      .submit(requestOf(lightSiteAdd, { peerIds: lights.slice(0, MAX_ADDED_SITES) }))
      .catch((error) => node.log.forComponent('kairos:summary').debug('no site added', { reason: messageOf(error) }))
      .finally(() => (this.#isListing = false))
  }
}

function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms)
  return () => clearTimeout(timer)
}
