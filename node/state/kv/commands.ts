import { kvBatch, kvStage, kvWrite } from '../../../consensus/kv/index.ts'

export const COMMANDS = [kvBatch, kvWrite, kvStage]
