import type { Opening } from '../../../../consensus/cell-state/index.ts'
import { kvAdvance, kvBatch, kvDiscard, kvStage, kvWrite, sharedKeys } from '../../../../consensus/kv/index.ts'
import { command } from '../../../../protocols/shared/advice.ts'
import { MESH, type ListOpenings } from '../../../base/host/audience.ts'

export const COMMANDS = [kvBatch, kvWrite, kvStage, kvAdvance, kvDiscard]

/** The mirror of the shared keys has only the hashes of their names, so they are confirmed together. */
export const SHARED_KEYS: Opening = { kind: 'keys', name: 'shared/*' }

export const listOpenings: ListOpenings = (tree) =>
  sharedKeys.use(tree).keys === 0 ? [] : [{ ...SHARED_KEYS, audience: MESH, end: command('kv rm', ['shared/KEY']) }]
