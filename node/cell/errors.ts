import { denied, EXIT, failed, invalid, io, kind, refused, unhealthy, type ErrorTable } from '../host/error-kinds.ts'

/** The cell: consensus among the full nodes of one operator. */
export const ERRORS: ErrorTable = {
  E_NO_QUORUM: unhealthy('The cell has no leader with a quorum; nothing was changed or read.'),
  E_OUTCOME_UNKNOWN: kind(EXIT.unhealthy, 504)('The command timed out; it may or may not have been applied.'),
  E_CELL_BUSY: unhealthy('The cell has too many pending commands.'),
  E_CELL_CLOCK: unhealthy('This node’s clock is ahead of the other members’ clocks; nothing was changed.'),
  E_CELL_NOT_LEADER: refused('Only the leader of the cell can do this.'),
  E_CELL_FULL: refused('The cell has reached its limit of members.'),
  E_CELL_SUPERSEDED: refused('The cell was recovered without this node, which stays stopped until it rejoins.'),
  E_CELL_NO_STATE: refused('This node has no copy of the state of its cell.'),
  E_GRANTS_FULL: refused('The cell has reached its limit of nodes with the right `issue`.'),
  E_CELL_LOG_CORRUPT: io('The Raft log is damaged or half-written; the node does not vote and rejoins under a new id.'),
  E_CELL_LOG_FOREIGN: io('The Raft log belongs to another mesh, node or cell.'),
  E_CELL_LOG_ORDER: failed(
    'The Raft engine tried to append entries that do not continue the log. This is a bug; nothing was written.',
  ),
  E_CELL_STATE_CORRUPT: io('The stored state is damaged; it is rebuilt from the last snapshot and the log.'),
  E_CELL_BLOCK_CORRUPT: io('A snapshot block does not match its hash.'),
  E_CELL_BLOCK_MISSING: io('A block of a stored snapshot is missing.'),
  E_RAFT_MESSAGE: invalid('A member sent a message that violates the Raft protocol.'),
  E_RAFT_INPUT: failed('The Raft engine received an input that is invalid in its current state. This is a bug.'),
  E_RAFT_DROPPED: unhealthy('No member can accept a proposal now.'),
  E_RAFT_STRANGER: denied('The peer is not a member of this cell.'),
  E_RAFT_BUSY: unhealthy('The member has reached its limit of requests or streams for this peer.'),
  E_RAFT_PROTOCOL: invalid('A stream or response violates the cell protocol.'),
  E_RAFT_REPLACED: failed('A newer stream from the same member replaced this one.'),
  E_RAFT_QUEUE_FULL: unhealthy('The member reads messages too slowly, so some were dropped.'),
  E_RAFT_WRONG_ID: invalid('A message was ignored because it is for another Raft id, or from one that was replaced.'),
  E_RAFT_BLOCK_MISSING: refused('The member does not have a block of the snapshot.', 404),
  E_RAFT_BLOCK_WRONG: invalid('A block does not match its CID, or is not a state block.'),
  E_RAFT_SNAPSHOT_TOO_LARGE: refused('The snapshot exceeds the limit of blocks in a state.', 413),
}
