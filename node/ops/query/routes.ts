import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { errorDocument } from '../../base/http/shapes.ts'
import { QUERY } from './endpoint.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import type { Asker, QueryAnswer } from '../../base/host/query-topic.ts'

export const MAX_NODES = 1_000_000

const queryRow = z
  .object({
    peerId: z.string(),
    name: z.string(),
    cell: z.string().exactOptional().describe('Present in a page, and in a large mesh'),
    data: z.unknown().optional().describe('The topic’s document; a row has this, `error` or `next`'),
    error: errorDocument.exactOptional(),
    next: z.string().exactOptional().describe('The last row of a page has only this, if another page follows'),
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
export interface QueryPage {
  /** The number of members to ask. */
  nodes?: number | undefined
  /** `next` of the previous page. */
  after?: string | undefined
}
export type QueryTarget = { peer: string } | { all: true; cell?: string; page?: QueryPage } | { local: true }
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
    nodes: z.number().int().min(1).max(MAX_NODES).exactOptional().describe('Ask one page of this many members'),
    afterNode: z.string().min(1).max(300).exactOptional().describe('`next` of the previous page of members'),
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
