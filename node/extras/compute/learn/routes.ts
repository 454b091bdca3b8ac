import { z } from 'zod'
import { inputFields, shortName } from './formats.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, nothing } from '../../../base/http/shapes.ts'

export const MAX_JOB_BYTES = 16 * 1024 * 1024
export const MAX_PREDICT_BYTES = 16 * 1024 * 1024

export const inputsSchema = z.object(inputFields).required({ label: true, classes: true })

const name = shortName.describe('Name of the data set')
const plan = z.string().min(1).max(64).describe('The plan’s name, its CID, or the last characters of that CID')
const privacy = z.object({ epsilon: z.number(), delta: z.number() }).meta({ id: 'PrivacyCost' })

const dataSet = z
  .object({
    name: z.string(),
    path: z.string().nullable().describe('Null if the file is not on this node'),
    rows: count.nullable(),
    budget: privacy.nullable().describe('Null if it is unlimited'),
    spent: privacy,
    isExposed: z.boolean().describe('A plan without differential privacy has used the data'),
    isFrozen: z.boolean(),
  })
  .meta({ id: 'DataSet' })
export type DataSet = z.output<typeof dataSet>

export const addData = defineRoute({
  method: 'POST',
  path: '/api/v1/data/add',
  policy: 'admin',
  summary: 'Registers a CSV file on the node’s machine for learning, or changes its path or budget.',
  subject: ['name'],
  params: z.strictObject({
    name,
    path: z.string().min(1).max(4096).describe('Absolute path on the node’s machine'),
    budget: z
      .number()
      .min(0)
      .max(1e6)
      .nullable()
      .describe('The ε that all plans may spend together; null for no limit'),
    delta: z.number().min(0).max(0.1).default(1e-4).describe('The δ that all plans may spend together'),
  }),
  answers: { document: dataSet },
})

export const listData = defineRoute({
  method: 'GET',
  path: '/api/v1/data/ls',
  policy: 'read',
  summary: 'The data sets and their privacy budgets.',
  params: nothing,
  answers: { document: z.object({ dataSets: z.array(dataSet) }) },
})

export const removeData = defineRoute({
  method: 'POST',
  path: '/api/v1/data/rm',
  policy: 'admin',
  summary: 'Withdraws a data set from new plans. The file and the record of what was spent stay.',
  params: z.strictObject({ name }),
  answers: { document: z.object({ removed: z.string() }) },
})

export const confirmData = defineRoute({
  method: 'POST',
  path: '/api/v1/data/confirm',
  policy: 'admin',
  summary: 'Confirms what a data set has spent, which ends the freeze after a restore or recovery.',
  params: z.strictObject({
    name,
    spent: z.number().min(0).max(1e6).describe('The ε that has really been spent'),
    spentDelta: z.number().min(0).max(1).default(0).describe('The δ that has really been spent'),
  }),
  answers: { document: dataSet },
})

const planDocument = z
  .object({
    cid: z.string(),
    name: z.string(),
    proposer: z.string(),
    participants: z.array(z.string()),
    state: z.enum(['offered', 'joined', 'running', 'done', 'ended']),
    round: count.describe('Completed rounds'),
    rounds: count,
    awaited: z.array(z.string()).describe('The participants that this node waits for'),
    privacy: privacy.nullable().describe('Null if the plan has no differential privacy'),
    noiseMultiplier: z.number(),
    expires: isoTime.describe('Everybody must have joined by then'),
    data: z.string().nullable(),
    model: z.object({ name: z.string(), cid: z.string() }).nullable(),
    reason: z.string().nullable().describe('Why the plan ended, or why this node makes no progress'),
  })
  .meta({ id: 'LearningPlan' })
export type PlanDocument = z.output<typeof planDocument>

export const proposePlan = defineRoute({
  method: 'POST',
  path: '/api/v1/learn/propose',
  policy: 'admin',
  summary: 'Offers a plan to other operators.',
  subject: [],
  params: z.strictObject({
    settings: z.record(z.string(), z.unknown()).describe('The fields of the plan file'),
    with: z.array(z.string().max(64)).max(64).describe('The other operators'),
    joinWithinSeconds: z.number().min(1).max(2_592_000).default(604_800),
  }),
  answers: {
    document: planDocument.extend({ unreached: z.array(z.string()).describe('The offer is sent again later') }),
  },
})

export const listPlans = defineRoute({
  method: 'GET',
  path: '/api/v1/learn/plans',
  policy: 'read',
  action: 'learn.read',
  peers: { from: 'cell' },
  summary: 'The plans that this node was offered or has joined.',
  params: z.strictObject({ plan: plan.exactOptional() }),
  answers: { document: z.object({ plans: z.array(planDocument) }) },
})

const joining = z.strictObject({
  plan,
  data: name,
  name: shortName.exactOptional().describe('Name of the resulting model; by default the plan’s'),
  job: z
    .base64()
    .max(2 * MAX_JOB_BYTES)
    .exactOptional()
    .describe('The packed script or WASI module that supplies the vector'),
})
export type Joining = z.output<typeof joining>

export const previewJoin = defineRoute({
  method: 'POST',
  path: '/api/v1/learn/preview',
  policy: 'admin',
  isUnnoted: true,
  summary: 'Checks the rows and the budget, and says what joining would reveal and spend. It changes nothing.',
  maxBodyBytes: 2 * MAX_JOB_BYTES,
  params: joining,
  answers: {
    document: z.object({
      plan: planDocument,
      settings: z.record(z.string(), z.unknown()),
      terms: z.array(z.object({ label: z.string(), text: z.string() })),
    }),
  },
})

export const joinPlan = defineRoute({
  method: 'POST',
  path: '/api/v1/learn/join',
  policy: 'admin',
  summary: 'Agrees to a plan and charges its whole cost to the data set’s budget.',
  subject: ['plan', 'data'],
  maxBodyBytes: 2 * MAX_JOB_BYTES,
  params: joining,
  answers: { document: planDocument },
})

export const leavePlan = defineRoute({
  method: 'POST',
  path: '/api/v1/learn/leave',
  policy: 'admin',
  summary: 'Ends a plan that this node has joined, for all participants.',
  subject: ['plan'],
  params: z.strictObject({ plan }),
  answers: { document: planDocument },
})

const model = z.string().min(1).max(256)
const prediction = z.object({ line: count, label: z.string(), probability: z.number() })

export const predict = defineRoute({
  method: 'POST',
  path: '/api/v1/learn/predict',
  policy: 'read',
  action: 'model.use',
  resources: ({ model }) => [model],
  peers: { from: 'cell', atOnce: 2 },
  summary: 'Classifies the rows of a CSV text with a model that a plan has trained.',
  maxBodyBytes: 2 * MAX_PREDICT_BYTES,
  params: z.strictObject({ model, csv: z.string().max(MAX_PREDICT_BYTES) }),
  answers: {
    document: z.object({
      cid: z.string(),
      predictions: z.array(prediction),
      accuracy: z.number().nullable().describe('The share of right answers among the rows that have a known class'),
    }),
  },
})

const ciphertexts = z.array(z.string()).describe('BFV ciphertexts of SEAL, in base64')

export const prepareEncrypted = defineRoute({
  method: 'POST',
  path: '/api/v1/learn/prepare-encrypted',
  policy: 'read',
  action: 'model.use',
  resources: ({ model }) => [model],
  summary: 'Says how to encrypt rows for a model. Experimental.',
  params: z.strictObject({ model }),
  answers: {
    document: z.object({
      cid: z.string(),
      inputs: inputsSchema,
      maxRowNorm: z.number().describe('The greatest Euclidean length of a scaled row with its final 1'),
    }),
  },
})

export const predictEncrypted = defineRoute({
  method: 'POST',
  path: '/api/v1/learn/predict-encrypted',
  policy: 'read',
  action: 'model.use',
  resources: ({ model }) => [model],
  summary: 'Computes the encrypted scores of encrypted rows. Experimental.',
  maxBodyBytes: 6 * 1024 * 1024,
  params: z.strictObject({ model, cid: z.string().max(256).describe('The version that was prepared'), ciphertexts }),
  answers: { document: z.object({ ciphertexts }) },
})
