import {
  successorEnd,
  successorInherit,
  successorInvite,
  successorUpdate,
} from '../../../consensus/cell-state/index.ts'

export const COMMANDS = [successorInvite, successorInherit, successorUpdate, successorEnd]
