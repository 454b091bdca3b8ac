import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { MAX_STATE_BYTES } from '../../../../consensus/chain/limits.ts'
import { NO_RECOVERY, type RecoveryMemory } from '../../../../consensus/chain/recovery/types.ts'
import { ASK_RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { requestSchema, stoppedSchema } from '../../../../protocols/recovery/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { writeFileDurable } from '../../../base/storage/files.ts'
import { marked, unmarked } from '../../../base/storage/mark.ts'
import { storageError } from '../../../base/storage/storage-error.ts'

const NAME = 'recovery'
const MARK_KEY = new TextEncoder().encode(NAME)

const memoryCodec = defineCodec<RecoveryMemory>(
  'recovery file',
  MAX_STATE_BYTES + 16_384,
  z.strictObject({
    request: requestSchema.nullable(),
    stopped: stoppedSchema.nullable(),
    signed: bytes(1, MAX_STATE_BYTES).nullable(),
    trusted: z.array(z.strictObject({ height: z.int().min(1), cid: bytes(36) })).readonly(),
  }),
)

/**
 * Reads `mesh/recovery`, which exists only on a node that has met a recovery.
 *
 * @throws {CodedError} E_MESH_STORE_DAMAGED, E_STORAGE_…
 */
export async function readMemory(directory: string): Promise<RecoveryMemory> {
  const file = join(directory, NAME)
  const record = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw storageError(error, file)
  })
  if (record === undefined) return NO_RECOVERY
  const body = unmarked(MARK_KEY, record)
  if (body !== undefined) return memoryCodec.decode(body)
  throw new CodedError('E_MESH_STORE_DAMAGED', `${file} is damaged`, {
    hint: suggest`run ${ASK_RECOVER}; if a recovery of the chain was under way, repeat it`,
  })
}

export function writeMemory(directory: string, memory: RecoveryMemory): Promise<void> {
  return writeFileDurable(join(directory, NAME), marked(MARK_KEY, memoryCodec.encode(memory)))
}
