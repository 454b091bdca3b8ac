import { UNKNOWN_CLOCK } from '../../../consensus/chain/clocks.ts'
import { includesKey } from '../../../consensus/chain/validators.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import {
  CLOCKS_HEAD,
  clockReportCodec,
  clocksTopic,
  formatHead,
  type ClockReport,
} from '../../../protocols/clocks/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { hasDefaultRights, holds, SIGNAL_WRITERS } from '../../base/host/member-limit.ts'
import type { ClockOffset } from '../../base/host/mesh-time.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { ROLES } from '../../base/host/roles.ts'
import type { ClockBoard } from './board.ts'
import { ClockMeter, type Median } from './meter.ts'

const MESH_TIME: Median = [0, 0]
/** A smaller change of an offset waits for the next status exchange. */
const MIN_SHIFT_MS = 50
const Q30_ONE = 2 ** 30

/** Makes this node's clock report, and sends it when it changes. Witnesses and relays make none. */
export class ClockReporter {
  /** It is undefined until the first measurement, so that the report from before a restart still stands at the peers. */
  report: ClockReport | undefined
  readonly #node: EarlyContext
  readonly #board: ClockBoard
  readonly #meter: ClockMeter | undefined
  #sent: ClockReport | undefined
  #median: Median | undefined

  constructor(node: EarlyContext, board: ClockBoard) {
    const { emissary, master } = ROLES[node.membership.self.role]
    this.#node = node
    this.#board = board
    this.#meter = emissary ? new ClockMeter(master) : undefined
  }

  /** @returns whether the clock has just fallen out of step or returned, so that further rounds should follow soon */
  takeRound(offset: ClockOffset): boolean {
    this.#meter?.measure(offset, performance.now())
    return this.update()
  }

  /** Call it when the reports of others or the chain have changed. @returns as `takeRound` */
  update(): boolean {
    const [meter, { chain, membership }] = [this.#meter, this.#node]
    if (meter === undefined) return false
    const sole = findSoleValidator(this.#node)
    const isSole = sole === membership.self.peerId
    this.#median = isSole ? meter.findMedian(this.#listOthers(), performance.now()) : undefined
    const told = sole === undefined ? undefined : this.#board.latest(sole)?.median
    const reference = isSole ? this.#median : (told ?? MESH_TIME)
    const hasTurned = meter.sample(reference, chain.state.policy.collapseThreshold / Q30_ONE)
    if (meter.aheadMs !== undefined || !this.#board.isStarting) this.#send(meter)
    return hasTurned
  }

  /** A sensor or a guest is not trusted to outvote the machines of the operator. */
  #listOthers(): number[] {
    return this.#board.listPeers().flatMap((peerId) => {
      const member = this.#node.membership.member(peerId)
      const isTrusted = member !== undefined && hasDefaultRights(member.allow) && ROLES[member.role].emissary
      return (isTrusted ? this.#board.standing(peerId)?.aheadMs : undefined) ?? []
    })
  }

  #send({ value, aheadMs, offsetMs }: ClockMeter): void {
    const { chain, network, membership, privateKey, log } = this.#node
    const cell = chain.state.operators.find(({ members }) => includesKey(members, privateKey.publicKey.raw))
    const median = this.#median === undefined ? null : ([whole(this.#median[0])!, whole(this.#median[1])!] as const)
    // The summary includes this node's own value.
    this.report = { value, aheadMs: whole(aheadMs), offsetMs: whole(offsetMs), median, summary: null }
    const report = (this.report = { ...this.report, summary: cell ? this.#board.summarise(cell) : null })
    const isAlone = value === UNKNOWN_CLOCK && network.libp2p.getPeers().length === 0
    network.ownHeads.set(CLOCKS_HEAD, formatHead(report))
    if (isAlone || (this.#sent !== undefined && !isNews(this.#sent, report))) return
    this.#sent = report
    // Gossip drops the messages of a clock that is far ahead. In a large mesh, the next status exchange is soon enough.
    const isLight = membership.self.role === 'light'
    if (!network.isLarge || isLight) network.refreshStatus()
    if ((network.isLarge && isLight) || !holds(membership.self.allow, SIGNAL_WRITERS)) return
    network
      .publish(clocksTopic(membership.meshId), clockReportCodec.encode(report))
      .catch((error) => log.forComponent('kairos:clock').debug('report not sent', { code: codeOf(error) }))
  }
}

/** @returns its peer id, or undefined if the mesh has several validators */
export function findSoleValidator({ chain }: Pick<EarlyContext, 'chain'>): string | undefined {
  const validators = chain.state.operators.flatMap((operator) => operator.validators)
  return validators.length === 1 ? peerIdOf(validators[0]!) : undefined
}

/** Whether two reports differ by more than the jitter of their offsets. */
export function isNews(before: ClockReport, now: ClockReport): boolean {
  const hasShifted = (a: number | null | undefined, b: number | null | undefined): boolean =>
    typeof a === 'number' && typeof b === 'number' ? Math.abs(a - b) >= MIN_SHIFT_MS : typeof a !== typeof b
  const pack = ({ summary }: ClockReport): Uint8Array => Buffer.concat(summary ?? [])
  return (
    before.value !== now.value ||
    hasShifted(before.aheadMs, now.aheadMs) ||
    hasShifted(before.offsetMs, now.offsetMs) ||
    [0, 1].some((end) => hasShifted(before.median?.[end], now.median?.[end])) ||
    !equalBytes(pack(before), pack(now))
  )
}

/** A peer may claim any offset, and a report must still be encodable. */
function whole(ms: number | undefined): number | null {
  const most = Number.MAX_SAFE_INTEGER
  return ms === undefined ? null : Math.round(Math.max(-most, Math.min(most, ms))) + 0
}
