import type { Parts } from '../../base/host/node-context.ts'

/**
 * Tells whether this node should have a peer. The only member of a recovered or restored cell should not: its
 * `network.bootstrap` still names the lost nodes through which it once joined. Nor should a member whose fellows all sleep.
 */
export function expectsPeers({ membership, config, cell }: Pick<Parts, 'membership' | 'config' | 'cell'>): boolean {
  if (membership.genesis.operators.length > 1) return true
  if (config.network.bootstrap.length === 0) return false
  if (cell === undefined) return true
  const { generation, role, voters, learners, sleepers } = cell.status
  if (sleepers !== undefined && role === 'leader' && voters.length + learners.length === 1 + sleepers.length)
    return false
  return !(generation > 0 && role === 'leader' && voters.length + learners.length === 1)
}
