import { peerIdFromString } from '@libp2p/peer-id'
import {
  CLOCKS_HEAD,
  clockReportCodec,
  clocksTopic,
  parseHead,
  type ClockReport,
} from '../../../protocols/clocks/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { ACCEPT, reject } from '../../../protocols/shared/verdict.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { TopicSpec } from '../../base/host/network-hooks.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { ClockBoard } from './board.ts'
import { ClockReporter, isNews } from './reporter.ts'
import { judgeSelf, listRows } from './rows.ts'
import { createTeller, registerMetrics } from './telling.ts'
import type { Clocks } from './types.ts'
import { ClockVoucher } from './voucher.ts'

/** A node sends a report in each round at most, and one for each member of its cell whose value changes. */
const BUDGET = { ratePerSecond: 20, burst: 200 }
/** With more reports than this, a change waits for the next round. */
const MAX_PROMPT_REPORTS = 64

/** Exchanges clock reports with the mesh, and passes them to the chain. */
export function create(node: EarlyContext): RunningFeature<Clocks> {
  const service = new ClocksService(node)
  return {
    provides: service,
    gossip: [service.topic],
    start: () => service.start(),
    stop: async () => service.stop(),
  }
}

class ClocksService implements Clocks {
  readonly topic: TopicSpec
  readonly #node: EarlyContext
  readonly #board: ClockBoard
  readonly #reporter: ClockReporter
  readonly #voucher: ClockVoucher
  readonly #tell: () => void
  #isRunning = false
  #isSubscribed = false

  constructor(node: EarlyContext) {
    this.#node = node
    this.#board = new ClockBoard({
      self: node.membership.self,
      own: () => this.#reporter.report,
      isConnected: (peerId) => node.network.libp2p.getConnections(peerIdFromString(peerId)).length > 0,
      now: () => performance.now(),
    })
    this.#reporter = new ClockReporter(node, this.#board)
    this.#voucher = new ClockVoucher(node, this.#board)
    this.#tell = createTeller(node, this.#board)
    registerMetrics(node, this.#board)
    this.topic = {
      topic: clocksTopic(node.membership.meshId),
      budget: BUDGET,
      isPatient: true,
      validate({ data }) {
        try {
          clockReportCodec.decode(data)
          return ACCEPT
        } catch (error) {
          return reject(codeOf(error))
        }
      },
      deliver: ({ author, data }) => this.#hear(author.toString(), clockReportCodec.decode(data)),
    }
  }

  rows(peerIds?: readonly string[]): ReturnType<Clocks['rows']> {
    return listRows(this.#node, this.#board, peerIds)
  }

  own(): ReturnType<Clocks['own']> {
    return judgeSelf(this.#node, this.#board)
  }

  ageMs(peerId: string): number | undefined {
    return this.#board.ageMs(peerId)
  }

  async start(): Promise<void> {
    const { chain, network, meshRounds } = this.#node
    const onRound = (): void => this.#update(this.#reporter.takeRound(meshRounds.offset()))
    this.#isRunning = true
    chain.vouchForClocks(this.#voucher.vote)
    chain.onFinal(() => void (chain.isCurrent && this.#update()))
    network.events.on('status', ({ peerId }) => this.#readStatus(peerId))
    network.events.on('disconnected', ({ peerId }) => this.#board.lose(peerId))
    meshRounds.listen(onRound)
    this.#adjustListening()
    // Some members have connected while the node was starting.
    for (const peer of network.libp2p.getPeers()) this.#readStatus(peer.toString())
    onRound()
  }

  stop(): void {
    this.#isRunning = false
    this.#node.meshRounds.listen(undefined)
  }

  #readStatus(peerId: string): void {
    const head = this.#node.network.status(peerId)?.heads[CLOCKS_HEAD]
    const report = head === undefined ? undefined : parseHead(head)
    if (report !== undefined) this.#hear(peerId, report)
  }

  /** Gossip can bring an author of which this node has no certificate. Such a node is neither shown nor counted. */
  #hear(peerId: string, report: ClockReport): void {
    const { membership, chain } = this.#node
    const role = membership.recall(peerId)?.role
    if (role === undefined && !chain.state.operators.some(({ members }) => members.map(peerIdOf).includes(peerId)))
      return
    const before = this.#board.hear(peerId, report)
    const isPrompt = role !== 'light' || this.#board.size <= MAX_PROMPT_REPORTS
    if (isPrompt && (before === undefined || isNews(before, report))) this.#update()
  }

  #update(hasTurned?: boolean): void {
    if (!this.#isRunning) return
    if (hasTurned ?? this.#reporter.update()) this.#node.meshRounds.hurry()
    this.#adjustListening()
    this.#voucher.look()
    this.#tell()
  }

  /** In a large mesh and in low power, a light node hears only its neighbours, and reads the rest in the epochs. */
  #adjustListening(): void {
    const { network, membership, config } = this.#node
    const isWanted = config.power !== 'low' && !(network.isLarge && membership.self.role === 'light')
    if (isWanted === this.#isSubscribed) return
    this.#isSubscribed = isWanted
    if (isWanted) network.pubsub.subscribe(this.topic.topic)
    else network.pubsub.unsubscribe(this.topic.topic)
  }
}
