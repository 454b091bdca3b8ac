import {
  successorEnd,
  successorInherit,
  successorInvite,
  successorPromote,
  successorUpdate,
} from '../../../../consensus/cell-state/index.ts'

export const COMMANDS = [successorInvite, successorInherit, successorUpdate, successorPromote, successorEnd]
