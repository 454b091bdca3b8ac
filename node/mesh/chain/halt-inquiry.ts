import type { PeerId } from '@libp2p/interface'
import { powerOf } from '../../../consensus/chain/validators.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { shuffled } from '../../../protocols/shared/shuffled.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callNode } from '../calls/index.ts'
import { askHalt } from './peer-routes.ts'
import type { HaltReport } from './types.ts'

const MAX_ASKED = 3
/** A node that passes the question on must have its answer before its own caller gives up. */
const ASK_MS = { validators: 1000, others: 1500 }
/** An answer is used for this long, so that polling the status does not burden the validators. */
const REUSED_MS = 500
/** A halt is asked about again after the first time, and then ever less often. */
const AGAIN_MS = { first: 1000, last: 60_000 }

/**
 * Asks the validators whether the chain has halted. A node that is no validator need not be connected to all of them,
 * so by itself it could tell only after a long silence, and that silence begins anew with each start.
 */
export class HaltInquiry {
  readonly #node: NodeContext
  readonly #stopped = new AbortController()
  #asking: Promise<void> | undefined
  #askedAt = -Infinity
  #report: HaltReport | undefined
  #timer: NodeJS.Timeout | undefined
  #againMs = AGAIN_MS.first

  constructor(node: NodeContext) {
    this.#node = node
    const { libp2p } = node.network
    const { signal } = this.#stopped
    const changed = ({ detail: peer }: CustomEvent<PeerId>): void => {
      if (this.#isValidator(peer) || this.#report === undefined) this.#askSoon(AGAIN_MS.first)
    }
    libp2p.addEventListener('peer:connect', changed, { signal })
    libp2p.addEventListener('peer:disconnect', changed, { signal })
    if (libp2p.getPeers().length > 0) this.#askSoon(AGAIN_MS.first)
  }

  stop(): void {
    this.#stopped.abort()
    clearTimeout(this.#timer)
  }

  /** Brings the chain's knowledge of a halt up to date. It never rejects. */
  async ask(): Promise<void> {
    if (this.#isValidator(this.#node.privateKey) || performance.now() - this.#askedAt < REUSED_MS) return
    await (this.#asking ??= this.#ask().finally(() => (this.#asking = undefined)))
  }

  /** Answers a peer. Of what others say, only a validator's fresh answer is passed on, so that no rumour can circle. */
  async answer(): Promise<HaltReport | null> {
    const { chain, privateKey } = this.#node
    if (this.#isValidator(privateKey)) return chain.describeHalt()
    if (this.#connectedValidators().length === 0) return this.#describeIsolation()
    await this.ask()
    return performance.now() - this.#askedAt < REUSED_MS ? (this.#report ?? null) : null
  }

  async #ask(): Promise<void> {
    const { chain, network, membership } = this.#node
    const validators = this.#connectedValidators()
    const isFull = (peer: PeerId): boolean => membership.member(peer)?.role === 'full'
    const peers = validators.length > 0 ? validators : network.libp2p.getPeers().filter(isFull)
    const timeout = AbortSignal.timeout(validators.length > 0 ? ASK_MS.validators : ASK_MS.others)
    const signal = anySignal([this.#stopped.signal, timeout])
    const ask = (peer: PeerId) => callNode(this.#node, peer, askHalt, {}, { signal }).catch(() => null)
    const answers = shuffled(peers).slice(0, MAX_ASKED).map(ask)
    // A validator that is merely cut off from the others also misses a quorum, so any good news wins.
    const good = answers.map(async (answer) => ((await answer)?.isHalted === false ? answer : Promise.reject()))
    const report = await Promise.any(good).catch(async () => {
      const reports = (await Promise.all(answers)).filter((one) => one !== null)
      return reports.sort((a, b) => a.absent.length - b.absent.length)[0] ?? null
    })
    if (report !== null) {
      this.#report = report
      this.#askedAt = performance.now()
      chain.noteHalt(report)
    }
    if (this.#report?.isHalted) this.#askSoon(Math.min(2 * this.#againMs, AGAIN_MS.last))
  }

  /** A full node of a small mesh connects to a validator if it can. An owner without a vote has none of its own. */
  #describeIsolation(): HaltReport | null {
    const { chain, network, membership } = this.#node
    const knows = membership.self.role === 'full' && !network.isLarge && chain.state.operators.length > 1
    return knows ? chain.describeHalt() : null
  }

  #askSoon(ms: number): void {
    if (this.#stopped.signal.aborted || (this.#timer !== undefined && this.#againMs <= ms)) return
    clearTimeout(this.#timer)
    this.#againMs = ms
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#askedAt = -Infinity
      void this.ask()
    }, ms)
  }

  #connectedValidators(): PeerId[] {
    return this.#node.network.libp2p.getPeers().filter((peer) => this.#isValidator(peer))
  }

  #isValidator({ publicKey }: Pick<PeerId, 'publicKey'>): boolean {
    return publicKey !== undefined && powerOf(this.#node.chain.state.validators, publicKey.raw) > 0
  }
}
