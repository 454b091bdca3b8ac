import { kvStage, kvWrite } from '../../../consensus/kv/index.ts'

export const COMMANDS = [kvWrite, kvStage]
