import type { PeerId } from '@libp2p/interface'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import type { Codec } from '../../../../protocols/shared/codec.ts'
import { bytes, defineCanonical, listOf } from '../../../../consensus/chain/fields.ts'
import { inclusionCodec, inclusionOf, summaryWith, type Inclusion } from '../../../../consensus/chain/inclusion.ts'
import { MAX_CELL_SITES, MAX_REPORT_BYTES } from '../../../../consensus/chain/limits.ts'
import { merkleRoot, type SignedSummary } from '../../../../consensus/chain/summaries/summary.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { isReport, readReport, reportIn, type PhaseReport } from '../../../../protocols/phase/index.ts'
import { callPeer, serveCalls } from '../../../../protocols/shared/call.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { openStream } from '../../../../protocols/shared/open-stream.ts'
import { peerIdOf, peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { INCLUSION, type InclusionRequest } from '../../../../protocols/summary/index.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { heightKey, heightOfKey } from '../epochs/store-head.ts'

/** A large cell keeps the reports of fewer epochs than the chain does, so that they take about this much. */
const MAX_KEPT_BYTES = 536_870_912
const PRUNED_PER_BATCH = 64
/** Holds the size of all stored reports. It sorts after every height. */
const TOTAL_KEY = Uint8Array.of(0xff)
/** The number of members that are asked for a proof, and the time that each has. */
const MAX_ASKED = 5
const ANSWER_MS = 3000
/** A proof costs a hash for each report of the cell. A journal's search asks for up to 33 in a row. */
const PEER_BUDGET = { ratePerSecond: 10, burst: 100 }
const MAX_ASKERS = 4096
/** Stands for the root of the cell's summary in the final epoch, if the requester does not have that summary. */
const ANY_ROOT = new Uint8Array(32)

const reportsCodec: Codec<readonly Uint8Array[]> = defineCanonical(
  'reports of a summary',
  MAX_CELL_SITES * (MAX_REPORT_BYTES + 3) + 9,
  listOf(bytes(1, MAX_REPORT_BYTES), MAX_CELL_SITES),
)

/** Keeps the reports behind the summaries of this node's cell, and proves that a report is in a summary. */
export class ReportProofs {
  readonly #node: EarlyContext
  readonly #store: Sublevel
  readonly #askers = new TokenBuckets(MAX_ASKERS)
  readonly #stopped = new AbortController()
  #writing: Promise<void> = Promise.resolve()
  /** The key up to which old epochs are deleted. Starting there skips LevelDB's tombstones. */
  #pruned = heightKey(0)
  /** A journal finds a proof first and exports it next, which then cannot fail for a lost peer. */
  #last: Inclusion | undefined
  readonly #maxBytes: number
  #total: number | undefined

  constructor(node: EarlyContext, maxBytes = MAX_KEPT_BYTES) {
    this.#node = node
    this.#maxBytes = maxBytes
    this.#store = node.store('summarised-reports')
  }

  /** Answers the members of the mesh until `stop`. */
  async serve(): Promise<void> {
    const { network, membership } = this.#node
    const answer = async (request: InclusionRequest, peer: PeerId): Promise<Uint8Array | undefined> => {
      const isAllowed = this.#askers.take(peer.toString(), PEER_BUDGET, performance.now())
      if (!isAllowed || membership.member(peer) === undefined) throw notKept(request.epoch, membership.self.cell)
      const inclusion = await this.#stored(request)
      return inclusion && inclusionCodec.encode(inclusion)
    }
    await serveCalls(network.libp2p, INCLUSION, answer, this.#stopped.signal)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#node.network.libp2p.unhandle(INCLUSION.id)
    await this.#writing
  }

  /** The write is not synced, because the other signers have the same reports. */
  keep(epoch: number, reports: readonly Uint8Array[]): void {
    const value = reportsCodec.encode(reports)
    const { keep, gaps } = this.#node.chain
    // A recovery skips many heights, and none of them holds reports.
    const end = keep ? gaps.back(epoch, keep) : 0
    // If the write fails, the database has already stopped the node.
    this.#writing = this.#writing.then(() => this.#write(epoch, value, end)).catch(() => undefined)
  }

  /** Also deletes the epochs before `end`, and as many later ones as the limit of bytes demands. */
  async #write(epoch: number, value: Uint8Array, end: number): Promise<void> {
    const key = heightKey(epoch)
    const replaced = (await this.#store.get(key))?.length ?? 0
    this.#total ??= Number(Buffer.from((await this.#store.get(TOTAL_KEY)) ?? []).toString())
    let total = this.#total + value.length - replaced
    const writes: Write[] = []
    if (total > this.#maxBytes || end > heightOfKey(this.#pruned) + 1) {
      const lt = total > this.#maxBytes ? key : heightKey(end)
      for await (const [old, bytes] of this.#store.entries({ gt: this.#pruned, lt, limit: PRUNED_PER_BATCH })) {
        if (total <= this.#maxBytes && heightOfKey(old) >= end) break
        writes.push({ type: 'del', key: (this.#pruned = old) })
        total = Math.max(0, total - bytes.length)
      }
    }
    this.#total = total
    writes.push({ type: 'put', key, value }, { type: 'put', key: TOTAL_KEY, value: Buffer.from(String(total)) })
    await this.#store.batch(writes, { sync: false })
  }

  /**
   * @param summaries - those of one final epoch
   * @returns undefined if the author's report is in none of them
   * @throws {CodedError} E_REPORT_NOT_KEPT if no signer of the summary answers
   */
  async find(summaries: readonly SignedSummary[], author: Uint8Array): Promise<Inclusion | undefined> {
    const { membership } = this.#node
    const cell = membership.member(peerIdOf(author))?.cell ?? membership.self.cell
    const summary =
      summaries.find(({ names }) => names.some((name) => equalBytes(name.author, author))) ??
      summaries.find((one) => one.cell === cell && one.names.length === 0)
    if (summary === undefined) return undefined
    if (this.#last !== undefined && proves(this.#last, summary, author)) return this.#last
    const request = { epoch: summary.epoch, root: summary.root, author }
    const found = await this.#stored(request).catch(() => this.#ask(summary, request))
    this.#last = found ?? this.#last
    return found
  }

  /**
   * Asks the connected members of this node's cell whether a final epoch has its report. The answer is their word and no proof,
   * but it spares fetching the summaries of all cells.
   *
   * @returns the report; undefined if no member confirms it
   */
  async confirmed(epoch: number, author: Uint8Array): Promise<PhaseReport | undefined> {
    const { network, chain, membership } = this.#node
    const members = chain.state.operators.find(({ cell }) => cell === membership.self.cell)?.members ?? []
    const peers = members.map(peerOf).filter((peer) => network.libp2p.getConnections(peer).length > 0)
    for (const peer of peers.slice(0, MAX_ASKED)) {
      const inclusion = await this.#call(peer, { epoch, root: ANY_ROOT, author }).catch(() => undefined)
      const report = inclusion && readReport(inclusion.report, chain.state.mesh)
      if (report && isReport(report) && report.epoch === epoch && equalBytes(report.author, author)) return report
    }
    return undefined
  }

  /** @returns undefined if the peer denies that the summary has the report */
  async #call(peer: PeerId, request: InclusionRequest): Promise<Inclusion | undefined> {
    const open = (signal: AbortSignal) => openStream(this.#node.network.libp2p, peer, INCLUSION.id, { signal })
    const signal = anySignal([this.#stopped.signal, AbortSignal.timeout(ANSWER_MS)])
    const answer = await callPeer(open, INCLUSION, request, { signal, maxBytes: inclusionCodec.maxBytes })
    return answer.length === 0 ? undefined : inclusionCodec.decode(answer)
  }

  async #stored({ epoch, root, author }: InclusionRequest): Promise<Inclusion | undefined> {
    const { cell } = this.#node.membership.self
    await this.#writing
    const stored = await this.#store.get(heightKey(epoch))
    const reports = stored && reportsCodec.decode(stored)
    if (reports === undefined || !(equalBytes(root, ANY_ROOT) || equalBytes(merkleRoot(reports), root)))
      throw notKept(epoch, cell)
    // Searching the bytes first spares decoding every report.
    const isBy = (report: Uint8Array): boolean =>
      Buffer.from(report).includes(Buffer.from(author)) && equalBytes(reportIn(report).author, author)
    const index = reports.findIndex(isBy)
    return index < 0 ? undefined : inclusionOf(cell, reports, index)
  }

  /** One signer may lie that a report is absent, so all are asked before that is believed. */
  async #ask(summary: SignedSummary, request: InclusionRequest): Promise<Inclusion | undefined> {
    const { network, chain } = this.#node
    const { libp2p } = network
    const members = chain.state.operators.find(({ cell }) => cell === summary.cell)?.members ?? []
    const peers = new Map([...summary.signers, ...members].map((key) => [peerIdOf(key), peerOf(key)]))
    peers.delete(libp2p.peerId.toString())
    const isAway = (peer: PeerId): number => Number(libp2p.getConnections(peer).length === 0)
    let isDenied = false
    for (const peer of [...peers.values()].sort((a, b) => isAway(a) - isAway(b)).slice(0, MAX_ASKED)) {
      if (isDenied && isAway(peer) === 1) break
      try {
        const inclusion = await this.#call(peer, request)
        isDenied ||= inclusion === undefined && summary.names.length === 0
        if (inclusion !== undefined && proves(inclusion, summary, request.author)) return inclusion
      } catch {
        // The next member may still have the reports.
      }
    }
    if (isDenied) return undefined
    throw notKept(summary.epoch, summary.cell)
  }
}

function proves(inclusion: Inclusion, summary: SignedSummary, author: Uint8Array): boolean {
  const report = readReport(inclusion.report, summary.mesh)
  return isReport(report) && equalBytes(report.author, author) && summaryWith(inclusion, [summary]) !== undefined
}

function notKept(epoch: number, cell: string): CodedError {
  return new CodedError('E_REPORT_NOT_KEPT', `no full node of the cell ${cell} sent its reports of epoch ${epoch}`, {
    hint: `check with ${kairos('peers')} that they are connected; a large cell keeps the reports of recent epochs only. An epoch proves its dissenters without \`--report\``,
  })
}
