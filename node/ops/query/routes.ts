import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { errorDocument } from '../../base/http/shapes.ts'
import { QUERY } from './endpoint.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import type { Asker, QueryAnswer } from '../../base/host/query-topic.ts'

const queryRow = z
  .object({
    peerId: z.string(),
    name: z.string(),
    data: z.unknown().optional().describe('The topic’s document; either this or `error` is present'),
    error: errorDocument.exactOptional(),
  })
  .meta({ id: 'QueryRow' })
export type QueryRow = z.output<typeof queryRow>

/** The parameters of a topic. */
const topicParams = {
  history: z.number().int().min(1).max(100).exactOptional().describe('For coherence: the number of past points'),
  cid: z.string().min(1).max(256).exactOptional().describe('For pins: only this pin. For outside: the block'),
  after: z
    .string()
    .min(1)
    .max(256)
    .exactOptional()
    .describe('For pins: `next` of the previous response; for names: the last name received'),
  from: z
    .number()
    .int()
    .min(1)
    .max(Number.MAX_SAFE_INTEGER)
    .exactOptional()
    .describe('For epochs: the first height, in ascending order; the latest epochs by default'),
  limit: z
    .number()
    .int()
    .min(1)
    .max(1000)
    .exactOptional()
    .describe('For pins, names and epochs: rows per node; by default 100, or 1 for epochs; at most 100 epochs'),
}
const topicSchema = z.strictObject(topicParams)
/** Features may send each other further parameters. */
export type QueryParams = z.output<typeof topicSchema> & Record<string, string | number>
export type QueryTarget = { peer: string } | { all: true; cell?: string } | { local: true }
/** A topic that a feature declares in its `queries`. */
export type QueryTopic = string

export const queryMesh = defineRoute({
  ...QUERY,
  policy: 'read',
  summary: 'Asks this node, one peer, or the whole mesh; a peer that does not answer is a row with its error.',
  params: z.strictObject({
    what: z.enum(Object.keys(declaredTable('queries'))),
    peer: z.string().min(1).max(128).exactOptional().describe('Peer id or name; this node by default'),
    all: z.boolean().default(false).describe('The whole mesh'),
    cell: z.string().min(1).max(128).exactOptional().describe('All members of this cell'),
    ...topicParams,
  }),
  answers: { rows: queryRow },
})

declare module '../../base/host/node-context.ts' {
  interface Operations {
    query(what: QueryTopic, target: QueryTarget, signal: AbortSignal, params?: QueryParams): AsyncIterable<QueryRow>
    /** This node's answer to a query. It is empty if this node's role does not run the topic's feature. */
    answersOf(topic: string, params?: Parameters<QueryAnswer>[0], asker?: Asker): AsyncIterable<unknown>
  }
}
