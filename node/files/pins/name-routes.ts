// The names serve these routes, and the verbs of pins and of content call them.
import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { atParam, cidPath, count, stale } from '../../base/http/shapes.ts'
import { RESOLVE } from './endpoints.ts'
import { askedName } from './follow-routes.ts'
import { nameHistoryDocument, resolved } from './name-schemas.ts'

export const resolveName = defineRoute({
  ...RESOLVE,
  policy: 'read',
  action: 'name.read',
  orActions: ['pin.read'],
  resources: () => [],
  summary: 'Resolves NAME, @NAME or @NAME~1, with a path below it, to a CID.',
  params: z.strictObject({
    path: cidPath.describe('NAME[/path]'),
    at: atParam,
    mayBeOld: z.boolean().exactOptional().describe('Without a quorum, answer for an added name as this node knows it'),
    stale,
  }),
  answers: { document: resolved },
})

export const showNameHistory = defineRoute({
  method: 'GET',
  path: '/api/v1/names/history',
  policy: 'read',
  action: 'name.read',
  orActions: ['pin.read'],
  resources: () => [],
  summary: 'Lists one page of the versions of a name, newest first.',
  params: z.strictObject({
    name: askedName,
    limit: z.number().int().min(1).max(1000).default(100).describe('How many, up to 1000'),
    before: count.min(1).exactOptional().describe('Continue before the version with this number'),
    copies: z.boolean().exactOptional().describe('Ask the holders for the copies of each version'),
    stale,
  }),
  answers: { document: nameHistoryDocument },
})
