import { kvAdvance, kvBatch, kvDiscard, kvStage, kvWrite } from '../../../consensus/kv/index.ts'

export const COMMANDS = [kvBatch, kvWrite, kvStage, kvAdvance, kvDiscard]
