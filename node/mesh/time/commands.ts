import { timeReset } from '../../../consensus/cell-state/index.ts'

export const COMMANDS = [timeReset]
