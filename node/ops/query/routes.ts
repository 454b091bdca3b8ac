import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { errorDocument, nothing } from '../../base/http/shapes.ts'
import { roleSchema } from '../../../protocols/admission/names.ts'
import { MAX_CONDITIONS, MAX_LABELS } from './conditions.ts'
import { MAX_NODES, QUERY } from './endpoint.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import type { QueryAsker, QueryAnswer } from '../../base/host/query-topic.ts'

const texts = (most: number) => z.array(z.string().min(1).max(200)).min(1).max(most).exactOptional()

const queryRow = z
  .object({
    peerId: z.string(),
    name: z.string(),
    cell: z.string().exactOptional().describe('Present in a page, and in a large mesh'),
    data: z.unknown().optional().describe('The topic’s document; a row has this, `error` or `next`'),
    error: errorDocument.exactOptional(),
    lastSeen: z.string().exactOptional().describe('For an absent node, when the asking node has last heard from it'),
    time: z.string().exactOptional().describe('With `withTime`, when the row has arrived'),
    next: z.string().exactOptional().describe('The last row of a page has only this, if another page follows'),
  })
  .meta({ id: 'QueryRow' })
export type QueryRow = z.output<typeof queryRow>

/** The parameters of a topic. */
const topicParams = {
  history: z.number().int().min(1).max(100).exactOptional().describe('For coherence: the number of past points'),
  cid: z
    .string()
    .min(1)
    .max(256)
    .exactOptional()
    .describe('For the topic pins, only this pin; for block and outside, the block to ask about'),
  after: z
    .string()
    .min(1)
    .max(256)
    .exactOptional()
    .describe('For pins: `next` of the previous response; otherwise the last name or peer id received'),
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
/** With `all`, the other fields narrow the members down. `peers` holds names, peer ids and patterns. */
export type QueryTarget =
  | { peer: string }
  | { all: true; cell?: string; page?: QueryPage; peers?: readonly string[]; roles?: readonly string[] }
  | { local: true }
export interface QueryFilter {
  /** Conditions such as `ready=no`, all of which a row must meet. */
  where?: readonly string[] | undefined
  /** Labels such as `region=eu`, all of which a member must have. They apply to a target with `all`. */
  labels?: readonly string[] | undefined
  /** Reads all pages of each node. */
  allRows?: boolean | undefined
  /** Also asks the members that this node has not met, as a question from a person must. */
  ofRoster?: boolean
}
/** A topic that a feature declares in its `queries`. */
export type QueryTopic = string

export const queryMesh = defineRoute({
  ...QUERY,
  waitsFor: 'the other nodes to answer',
  policy: 'read',
  action: 'status.read',
  summary: 'Asks this node, chosen peers, or the whole mesh; a peer that does not answer is a row with its error.',
  params: z.strictObject({
    what: z.enum(Object.keys(declaredTable('queries'))),
    peer: z
      .string()
      .min(1)
      .max(128)
      .exactOptional()
      .describe('Peer id, name or pattern such as web-*; this node by default'),
    peers: texts(64).describe('Several peer ids, names or patterns'),
    all: z
      .boolean()
      .default(false)
      .describe('Ask the whole mesh, or only this cell if other cells do not answer the topic'),
    cell: z.string().min(1).max(128).exactOptional().describe('All members of this cell'),
    role: z.array(roleSchema).min(1).max(4).exactOptional().describe('The members with one of these roles'),
    label: texts(MAX_LABELS).describe('The members with this label, as KEY=VALUE; all labels must match'),
    where: texts(MAX_CONDITIONS).describe(
      'Only the rows that meet this: a field, one of = != < <= > >= ~ (contains) !~, and a value, such as free<10GiB',
    ),
    columns: texts(32).describe('Only these fields of each row, at their usual places in it'),
    sort: texts(8).describe('Order the rows by these fields; a - before a field reverses its order'),
    top: z
      .number()
      .int()
      .min(1)
      .max(10_000)
      .exactOptional()
      .describe('Only the first rows of all nodes, after sorting'),
    withTime: z.boolean().exactOptional().describe('Give each row the time of its arrival'),
    asText: z.boolean().exactOptional().describe('Give the fields as the table shows them, such as 1.5 GiB'),
    strict: z.boolean().exactOptional().describe('Fail after the last row if a node gave no answer'),
    nodes: z.number().int().min(1).max(MAX_NODES).exactOptional().describe('Ask only this many members, as one page'),
    afterNode: z.string().min(1).max(300).exactOptional().describe('`next` of the previous page of members'),
    ...topicParams,
    allRows: z
      .boolean()
      .exactOptional()
      .describe('For pins, names and revocations: all rows of each node instead of one page'),
  }),
  answers: { rows: queryRow },
})

export const listQueryTopics = defineRoute({
  method: 'GET',
  path: '/api/v1/query/topics',
  policy: 'read',
  action: 'status.read',
  summary: 'Lists the topics of a query, with their parameters and the fields for conditions, columns and sorting.',
  params: nothing,
  answers: {
    document: z.object({
      topics: z.array(z.object({ name: z.string(), params: z.array(z.string()), fields: z.array(z.string()) })),
    }),
  },
})

declare module '../../base/host/node-context.ts' {
  interface Operations {
    query(
      what: QueryTopic,
      target: QueryTarget,
      signal: AbortSignal,
      params?: QueryParams,
      filter?: QueryFilter,
    ): AsyncIterable<QueryRow>
    /** This node's answer to a query. It is empty if this node's role does not run the topic's feature. */
    answersOf(topic: string, params?: Parameters<QueryAnswer>[0], asker?: QueryAsker): AsyncIterable<unknown>
  }
}
