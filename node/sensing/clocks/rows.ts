import { hundredthsOf, isTiedClock, judgeClock, SILENT_CLOCK, UNKNOWN_CLOCK } from '../../../consensus/chain/clocks.ts'
import type { ClockReport } from '../../../protocols/clocks/index.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { ROLES } from '../../base/host/roles.ts'
import type { ClockBoard } from './board.ts'
import type { ClockRow } from './types.ts'

type Node = Pick<EarlyContext, 'chain' | 'membership' | 'network'>
type Verdict = Pick<ClockRow, 'tSync' | 'state' | 'reason' | 'offsetMs'>

const without = (state: Verdict['state'], reason: Verdict['reason']): Verdict => ({
  tSync: null,
  state,
  reason,
  offsetMs: null,
})

/** Lists this node, the members of the chain, and the other machines that this node hears. */
export function listRows(node: Node, board: ClockBoard, peerIds?: readonly string[]): ClockRow[] {
  const { chain, membership } = node
  const { self } = membership
  const members = new Map(
    chain.state.operators.flatMap((operator) =>
      [...board.readCell(operator)].map(([peerId, value]) => [peerId, { cell: operator.cell, value }] as const),
    ),
  )
  return (peerIds ?? [...new Set([self.peerId, ...members.keys(), ...board.listPeers()])]).flatMap((peerId) => {
    const [isSelf, counted] = [peerId === self.peerId, members.get(peerId)]
    const { name = peerId, cell = counted?.cell, role = 'full' } = isSelf ? self : (membership.recall(peerId) ?? {})
    if (cell === undefined || (!isSelf && !ROLES[role].emissary)) return []
    const verdict = isSelf
      ? judgeSelf(node, board)
      : counted
        ? judgeMember(node, board, peerId, counted)
        : judgeWeightless(node, board, peerId)
    return { peerId, name, cell, role, isSelf, counts: counted !== undefined, ...verdict }
  })
}

export function judgeSelf(node: Node, board: ClockBoard): Verdict {
  const { peerId, role } = node.membership.self
  if (!ROLES[role].emissary) return without('none', 'role')
  const report = board.standing(peerId)
  return judge(node, report?.value ?? UNKNOWN_CLOCK, report)
}

function judge({ chain }: Node, value: number, report: ClockReport | undefined): Verdict {
  const state = judgeClock(value, chain.state.policy)
  if (state === 'silent') return { ...without(state, 'absent'), tSync: 0 }
  if (state === 'unknown')
    return typeof report?.aheadMs === 'number' ? without('none', 'alone') : without(state, 'no-mesh-time')
  return {
    tSync: hundredthsOf(value)! / 100,
    state,
    reason: state === 'in-step' ? null : isTiedClock(value) ? 'tie' : 'clock',
    offsetMs: report?.value === value ? report.offsetMs : null,
  }
}

/** Where neither the member nor its cell is heard, the newest epoch knows best. */
function judgeMember(
  node: Node,
  board: ClockBoard,
  peerId: string,
  { cell, value }: { cell: string; value: number | undefined },
): Verdict {
  const { chain, membership, network } = node
  const report = board.latest(peerId)
  if (value !== undefined) return judge(node, value, report)
  if (network.status(peerId) !== undefined) return without('unknown', 'unheard')
  const isFellow = membership.self.role === 'full' && membership.self.cell === cell
  if (isFellow && board.isStarting) return without('unknown', 'unheard')
  const signed = chain.last?.block.header.clocks
  if (isFellow || (board.isGone(peerId) && (signed === undefined || chain.contact.isCutOff)))
    return judge(node, SILENT_CLOCK, undefined)
  const named = signed?.named.find(([key]) => peerIdOf(key) === peerId)
  if (named !== undefined) return judge(node, named[1], report)
  const namesAll = signed !== undefined && signed.voters[0] + signed.named.length === signed.voters[1]
  const last = report && judge(node, report.value, report)
  if (!namesAll || chain.contact.isCutOff) return last ?? without('unknown', 'unheard')
  return last?.state === 'in-step' ? last : without('in-step', null)
}

function judgeWeightless(node: Node, board: ClockBoard, peerId: string): Verdict {
  const report = board.latest(peerId)
  if (report === undefined) return without('unknown', 'unheard')
  return board.isGone(peerId) ? without('none', 'away') : judge(node, report.value, report)
}
