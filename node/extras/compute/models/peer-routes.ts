import { z } from 'zod'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import { nothing } from '../../../base/http/shapes.ts'
import { askedModel, memberState, modelRow, psDocument } from './schemas.ts'

const MAX_JOB_BYTES = 4_194_304 + 4096
const READING = { isRepeatable: true, atOnce: 112, silenceMs: 15_000, maxAnswerBytes: 64 * 1_048_576 } as const
/** Fetching and loading a model can take hours, so only silence shows that a member hangs. */
const RUNNING = { ...READING, maxBytes: MAX_JOB_BYTES + 2048, waitMs: 86_400_000 }
/** A job and each chunk of its answer are JSON, because a client's request may be nested more deeply than dag-cbor allows here. */
const work = z.strictObject({ name: askedModel, job: bytes(1, MAX_JOB_BYTES) })
const messages = { bytes: ['application/json'] } as const

export const stateOfMember = definePeerRoute({
  ...READING,
  name: 'models/state',
  from: 'full nodes of the cell',
  summary: 'Returns this member’s engines, free memory and models.',
  params: nothing,
  answers: { document: memberState },
})

/** A light node may not call this, because a CID could make an engine load files that are not in the registry. */
export const runOnMember = definePeerRoute({
  ...RUNNING,
  name: 'models/run',
  from: 'full nodes of the cell',
  summary: 'Runs a model on this member. The CID is null for a model of a configured server.',
  params: work.extend({
    cid: z
      .string()
      .regex(/^[a-zA-Z0-9]{8,128}$/)
      .nullable(),
  }),
  answers: messages,
})

export const runInCell = definePeerRoute({
  ...RUNNING,
  name: 'models/route',
  from: 'cell',
  need: ['model.use'],
  summary: 'Runs a model on the best member. The first message names that member and the model’s CID.',
  params: work,
  answers: messages,
})

export const modelsOfCell = definePeerRoute({
  ...READING,
  name: 'models/list',
  from: 'cell',
  need: ['model.use', 'model.read'],
  summary: 'Lists the models that the caller may read or use.',
  params: nothing,
  answers: { document: z.array(modelRow) },
})

export const processesOfCell = definePeerRoute({
  ...READING,
  name: 'models/ps',
  from: 'cell',
  need: ['model.read'],
  summary: 'Returns the state of each member.',
  params: nothing,
  answers: { document: psDocument },
})
