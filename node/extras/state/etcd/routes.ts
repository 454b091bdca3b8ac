import { z } from 'zod'
import { defineRoute, JSON_TYPE } from '../../../base/http/route.ts'

export const showEtcdVersion = defineRoute({
  method: 'GET',
  path: '/version',
  policy: 'none',
  summary: 'Returns the version of etcd whose protocol the node serves.',
  params: z.looseObject({}),
  answers: { document: z.object({ etcdserver: z.string(), etcdcluster: z.string(), storage: z.string() }) },
})

export const showEtcdHealth = defineRoute({
  method: 'GET',
  path: '/health',
  policy: 'none',
  summary:
    'The health check of etcd and of InfluxDB: answers 503 while the cell has no leader or its key store is full.',
  params: z.looseObject({
    serializable: z.boolean().default(false).describe('Check only this node, and not the quorum'),
    exclude: z.array(z.string()).default([]).describe('Alarms to ignore, such as NOSPACE'),
  }),
  repeatsLists: true,
  answers: {
    document: z.object({
      health: z.enum(['true', 'false']),
      reason: z.string(),
      name: z.string(),
      status: z.enum(['pass', 'fail']),
      message: z.string(),
    }),
  },
})

/** The handler checks the token or certificate itself, because etcd's clients send tokens and read errors in their own way. */
export const callEtcdGateway = defineRoute({
  method: 'POST',
  path: '/v3/*',
  policy: 'none',
  summary:
    'etcd’s JSON gateway, such as /v3/kv/range. Every method but auth/authenticate needs a token or a certificate.',
  params: z.looseObject({ rest: z.string().max(100) }),
  accepts: [],
  answers: { bytes: [JSON_TYPE] },
})
