import type { z } from 'zod'

/** Describes every parameter; the hint of a refusal ends with it. */
export const API_DOCUMENT = '/api/v1/openapi.json'

/** Who may call a route: anybody, or whoever has a token that reads, or one that changes things. */
export type Policy = 'none' | 'read' | 'admin'

export const JSON_TYPE = 'application/json'
export const NDJSON_TYPE = 'application/x-ndjson'
export const BYTES_TYPE = 'application/octet-stream'
export const TAR_TYPE = 'application/x-tar'
export const CAR_TYPE = 'application/vnd.ipld.car'
export const EVENTS_TYPE = 'text/event-stream'

/** What a route answers with; one that has several kinds chooses by its parameters. */
export interface Answers {
  /** One JSON document. */
  document?: z.ZodType
  /** A stream of JSON documents, one per line. */
  rows?: z.ZodType
  /** Anything else, by its content types. */
  bytes?: readonly string[]
}

/**
 * Something that a running node can be asked, said once: routing, authorisation, the checks of parameters, the OpenAPI
 * document, the client of the command line and the flags of a verb are made from it. What answers it is a `Handler`.
 */
export interface Route<P extends z.ZodObject = z.ZodObject, A extends Answers = Answers> {
  method: 'GET' | 'POST'
  /**
   * Without parameters: what a caller chooses stands in the query or the body. Only where other programs want it otherwise
   * it ends with `/*`; what stands there is the parameter `rest`.
   */
  path: string
  policy: Policy
  /** The journal of the node says nothing of its calls: for what is to leave no trace. */
  isUnnoted?: true
  /**
   * The parameters that the journal notes as the subject of a call, where they have other names than the usual ones
   * (`subject.ts`). An empty list says that the call is about the node itself. Never name a secret here.
   */
  subject?: readonly string[]
  summary: string
  /** Strict: a parameter that is not here is refused. In the query of a GET and of an upload, else in a JSON body. */
  params: P
  /** Content types that a POST takes; JSON carries the parameters, the others the bytes of an upload. */
  accepts: readonly string[]
  answers: A
  /** Content types of the answer. */
  produces: readonly string[]
}

/** What a client must know of a route. */
export type Endpoint = Pick<Route, 'method' | 'path' | 'accepts'>

type RouteInit<P extends z.ZodObject, A extends Answers> = Omit<Route<P, A>, 'accepts' | 'produces'> & {
  accepts?: readonly string[]
}

export function defineRoute<P extends z.ZodObject, A extends Answers>(init: RouteInit<P, A>): Route<P, A> {
  const { document, rows, bytes = [] } = init.answers
  const produces = [
    ...(document === undefined ? [] : [JSON_TYPE]),
    ...(rows === undefined ? [] : [NDJSON_TYPE]),
    ...bytes,
  ]
  return { accepts: init.method === 'POST' ? [JSON_TYPE] : [], ...init, produces }
}

/** The parameters of a route as its handler gets them: checked, with every default filled in. */
export type ParamsOf<R extends Route> = z.output<R['params']>
/** The same as a caller gives them; what is undefined is not sent. */
export type GivenParams<R extends Route> = Loose<z.input<R['params']>>
export type DocumentOf<R extends Route> = R['answers'] extends { document: infer D extends z.ZodType }
  ? z.output<D>
  : never
export type RowOf<R extends Route> = R['answers'] extends { rows: infer D extends z.ZodType } ? z.output<D> : never

type Loose<T> = { [K in keyof T]: object extends Pick<T, K> ? T[K] | undefined : T[K] }

export function isRoute(value: unknown): value is Route {
  return value !== null && typeof value === 'object' && 'answers' in value && 'params' in value && 'policy' in value
}
