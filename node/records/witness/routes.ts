import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { nothing } from '../../base/http/shapes.ts'
import { logRow, witnessKey } from './schemas.ts'

export const listLogs = defineRoute({
  method: 'GET',
  path: '/api/v1/witness/logs',
  policy: 'read',
  summary: 'Lists the external logs that this witness signs; rewritten logs come first.',
  params: nothing,
  answers: { rows: logRow },
})

export const showWitnessKey = defineRoute({
  method: 'GET',
  path: '/api/v1/witness/key',
  policy: 'read',
  summary: 'Returns the key that verifies this witness’s signatures.',
  params: nothing,
  answers: { document: witnessKey },
})

/**
 * A log's server has no token and needs none. A request gets past the signature check only if a log in `witness.logs`
 * has signed it.
 */
export const addCheckpoint = defineRoute({
  method: 'POST',
  path: '/witness/add-checkpoint',
  policy: 'none',
  summary: 'Cosigns a checkpoint of a log (C2SP tlog-witness).',
  params: nothing,
  accepts: ['text/plain'],
  answers: { bytes: ['text/plain; charset=utf-8'] },
})

/** Monitors read this, so that a log cannot show them an older state than it shows to others. */
export const readHead = defineRoute({
  method: 'GET',
  path: '/witness/logs/*',
  policy: 'none',
  summary: 'The newest head of a log, signed by it and by this witness (C2SP tlog-witness).',
  params: z.strictObject({
    rest: z.string().max(128).describe('HASH/checkpoint, with SHA-256 of the log’s name in hex'),
  }),
  answers: { bytes: ['text/plain; charset=utf-8'] },
})
