import { decidesAlone } from '../../../consensus/chain/sites.ts'
import type { Parts } from '../../base/host/node-context.ts'

/**
 * Tells whether this node should have a peer. The last member of a cell that was recovered, restored or left by the
 * others should not: its `network.bootstrap` still names the nodes through which it once joined. Nor should a member whose
 * fellows all sleep, or whose only company is an operator without a vote.
 */
export function expectsPeers({
  membership,
  config,
  cell,
  chain,
}: Pick<Parts, 'membership' | 'config' | 'cell' | 'chain'>): boolean {
  if (membership.genesis.operators.length > 1) return true
  if (chain.state.operators.length > 1 && !decidesAlone(chain.state, membership.self.cell)) return true
  if (config.network.bootstrap.length === 0) return false
  if (cell === undefined) return true
  const { generation, role, voters, learners, sleepers } = cell.status
  if (sleepers !== undefined && role === 'leader' && voters.length + learners.length === 1 + sleepers.length)
    return false
  const first = membership.genesis.operators[0]?.founders.find((founder) => founder.role === 'full')
  const isSurvivor = generation > 0 || first?.peerId !== membership.self.peerId
  return !(isSurvivor && role === 'leader' && voters.length + learners.length === 1)
}
