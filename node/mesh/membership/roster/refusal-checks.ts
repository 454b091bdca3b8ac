// What `status` and `doctor` say about refusals, at both ends. A node that refuses is running, so it is never just absent.
import { command, onNodes, suggest } from '../../../../protocols/shared/advice.ts'
import { REFUSALS } from '../../../../protocols/admission/index.ts'
import { diagnosed, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { holdsBack } from './held-nodes.ts'

/** Nodes redial every 30 s, so an older refusal may come from a node that has stopped since. */
const RECENT_MS = 75_000
const MAX_SHOWN = 8

export interface MemberRefusal {
  peerId: string
  name: string
  cell: string
  /** `local` if this node has refused the other one. */
  side: 'local' | 'remote'
  code: string
  /** Whether the refused key itself is certain to be revoked. The code alone may also mean its inviter. */
  isRevoked: boolean
  /** Whether this node knows the other one as a member. Any stranger can claim a name and a cell. */
  isKnown: boolean
}

type Parts = Pick<NodeContext, 'membership' | 'refusals' | 'network'>

/** Lists the full nodes that this node has refused lately, and the members that have refused it. */
export function listRefusals({ membership, refusals, network }: Parts): MemberRefusal[] {
  const { verifier, self, inviter } = membership
  const findKnown = (peerId: string): { name: string; cell: string } | undefined => {
    const entry = verifier.roster?.entry(peerId)
    const carried = verifier.carried.all.find((key) => key.peerId === peerId)
    const cell = entry === undefined ? (verifier.findCell(peerId) ?? carried?.cell) : self.cell
    if (cell === undefined || membership.isRevoked(peerId, cell) || entry?.status === 'left') return undefined
    return { name: entry?.name || (membership.member(peerId)?.name ?? peerId), cell }
  }
  const holding = network.libp2p
    .getPeers()
    .map(String)
    .filter((peerId) => holdsBack(network.status(peerId)?.heads, self.peerId))
    .map((peerId) => ({ peerId, code: 'E_MEMBER_UNCONFIRMED' }))
  const remote = [...refusals.ofThisNode(RECENT_MS), ...holding].flatMap(({ peerId = '', code }): MemberRefusal[] => {
    const known = findKnown(peerId)
    if (known === undefined || !/^E_(CERT_|MEMBER_)/.test(code) || !(code in REFUSALS)) return []
    const isRevoked = code === 'E_CERT_REVOKED' && (inviter ?? self.peerId) === self.peerId
    return [{ peerId, ...known, side: 'remote', code, isRevoked, isKnown: true }]
  })
  const local = [...verifier.refused.values()]
    .filter(({ at }) => performance.now() - at < RECENT_MS)
    .map(({ claimed: { peerId, name, cell }, kind, code }): MemberRefusal => {
      const isKnown = findKnown(peerId)?.cell === cell
      return { peerId, name, cell, side: 'local', code, isRevoked: kind === 'revoked', isKnown }
    })
  return [...remote, ...local]
}

export function describeRefusal({ name, cell, side, code, isRevoked }: MemberRefusal): string {
  const who =
    side === 'local'
      ? `this node refuses ${name} of the cell ${cell}`
      : `this node is refused by ${name} of the cell ${cell}`
  const unconfirmed =
    side === 'local'
      ? 'its inviter was revoked, and its cell has not confirmed it'
      : 'its key, or the key of its inviter, was revoked'
  const reason =
    code !== 'E_CERT_REVOKED'
      ? (REFUSALS[code as keyof typeof REFUSALS]?.message ?? 'its check has failed')
      : isRevoked
        ? 'its key is revoked'
        : unconfirmed
  return `${who}, because ${reason} (${code})`
}

export function checkRefusals(parts: Parts): Finding[] {
  return listRefusals(parts)
    .slice(0, MAX_SHOWN)
    .map((one) => {
      const isMeant = one.side === 'local' && (one.isRevoked || one.code === 'E_MEMBER_LEFT')
      if (isMeant) return good('refusals', describeRefusal(one))
      if (one.code === 'E_MEMBER_UNCONFIRMED') {
        const confirm = command('share confirm', [], onNodes(one.name))
        return warning('refusals', describeRefusal(one), suggest`run ${confirm} on ${one.name}`)
      }
      return diagnosed(
        warning(
          'refusals',
          describeRefusal(one),
          suggest`see what ${command('doctor', [], { on: 'nodes' })} says on that node`,
        ),
      )
    })
}
