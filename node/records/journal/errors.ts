import { kairos } from '../../../protocols/shared/advice.ts'
import { denied, io, refused, unreachable, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_JOURNAL_DAMAGED: io(
    `The journal on this disk is damaged and cannot be repaired; ${kairos('recover')} starts a new one.`,
  ),
  E_JOURNAL_EMPTY: refused('The journal has no entry of that time or number.', 404),
  E_JOURNAL_NO_COPY: refused('This node has no copy of that node’s journal.', 404),
  E_JOURNAL_LONG: refused('The request would read more entries than the limit allows.'),
  E_JOURNAL_UNFIXED: refused('No epoch stored on this node anchors the journal entry.'),
  E_JOURNAL_STRANGER: denied('Only witnesses of the mesh and members of the cell read the journal of a node.'),
  E_JOURNAL_COSIGNATURE: refused('A witness has not signed a head of this journal.'),
  E_JOURNAL_UNSIGNED: refused('An external witness refuses to sign this journal.'),
  E_JOURNAL_OTHER_PAST: refused('An external witness has signed a head that is not part of this journal.'),
  E_JOURNAL_WITNESS_AWAY: unreachable('An external witness does not answer.'),
  E_JOURNAL_LIE: refused('A node sent entries that do not match its own signed head.'),
  E_JOURNAL_FULL: refused('The witness has reached its limit of journals.'),
  E_JOURNAL_TAMPERED: refused('A journal does not match its node’s signature.'),
  E_JOURNAL_PROOF: refused('The proof is invalid.'),
}
