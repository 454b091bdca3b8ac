import { memberGrant } from '../../../consensus/cell-state/index.ts'

/** The commands about members that came after the cell's core commands. */
export const COMMANDS = [memberGrant]
