import type { z } from 'zod'
import type { PeerRule } from './peer-route.ts'
import type { OtherNeed, Resource } from './rights.ts'

/** The path of the OpenAPI document. */
export const API_DOCUMENT = '/api/v1/openapi.json'

/** HEAD is answered by the GET route. */
export const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'] as const
const METHODS_WITH_BODY: readonly string[] = ['POST', 'PUT', 'PATCH']

/** Who may call a route: anybody, callers that may read, or callers that may also change things. */
export type Policy = 'none' | 'read' | 'admin'

export const JSON_TYPE = 'application/json'
export const NDJSON_TYPE = 'application/x-ndjson'
export const BYTES_TYPE = 'application/octet-stream'
export const TAR_TYPE = 'application/x-tar'
/** The body names a file on the node's machine. */
export const PATH_TYPE = 'application/vnd.kairos.path+json'
/** A form on another site can send multipart/form-data, but not this type. */
export const MULTIPART_TYPE = 'multipart/mixed'
export const CAR_TYPE = 'application/vnd.ipld.car'
export const EVENTS_TYPE = 'text/event-stream'

/** The kinds of answer of a route. If it declares several, its parameters decide. */
export interface Answers {
  /** One JSON document. */
  document?: z.ZodType
  /** A stream of JSON documents, one per line. */
  rows?: z.ZodType
  /** The content types of any other answer. */
  bytes?: readonly string[]
  /** The protocol to which a GET route upgrades the connection, in lower case, such as `websocket`. */
  upgrade?: string
}

/**
 * The single definition of an operation. Routing, authorisation, validation, the OpenAPI document, the command line's client
 * and the flags of a verb are all derived from it. A `Handler` answers it.
 */
export interface Route<P extends z.ZodObject = z.ZodObject, A extends Answers = Answers> {
  method: (typeof METHODS)[number]
  /** A segment `{name}` holds the parameter `name`. A final `/*` holds the parameter `rest`, which may contain slashes. */
  path: string
  policy: Policy
  /** The right that a capability token needs, such as `pin.read`. No token can call a route without an action. */
  action?: string
  /** A caller that has one of these instead may call too. `resources` is then empty, and the handler checks the right. */
  orActions?: readonly string[]
  /**
   * What the call touches. Without this function, the token needs the action for all resources. If the list has no
   * resource of this action, the action for any resource is enough, and the handler must filter with `mayAccess`.
   */
  resources?(params: z.output<P>): readonly (Resource | OtherNeed)[]
  /** The actions of the other needs that `resources` returns, unless a route has them as its own. They take a prefix. */
  otherActions?: readonly string[]
  /** The route has `resources`, but is no reason to grant its action with a prefix. */
  takesNoPrefix?: true
  /** The only prefix that makes sense for this route, because `resources` always returns it. */
  onlyPrefix?: string
  /** Every valid capability token may call the route, which then has no action. */
  isOpenToTokens?: true
  /** Lets other nodes call the route. A light node passes a route of the `cell` to a full node. */
  peers?: PeerRule
  /** The journal records calls to `admin` routes unless this is set. */
  isUnnoted?: true
  /**
   * The parameters that the journal records as the subject of a call. The default is those in the path, or those with
   * a usual name (`subject.ts`). An empty list means that the call is about the node itself. Never name a secret here.
   */
  subject?: readonly string[]
  /** Replaces the usual limit of a JSON body, which is 1 MiB. */
  maxBodyBytes?: number
  /** What a slow call waits for. It completes the sentence "Waiting for …" on a terminal. */
  waitsFor?: string
  summary: string
  /** Parameters that are not in the path travel in the body if the route accepts JSON, and otherwise in the query. */
  params: P
  /** In the query, a list is written as `arg=a&arg=b` instead of `arg=a,b`. */
  repeatsLists?: true
  /** The content types of the body. Any type but JSON is an upload. The default is JSON for POST, PUT and PATCH. */
  accepts: readonly string[]
  answers: A
  /** The content types of the answer. */
  produces: readonly string[]
  /** Declares that the route's stream does not end by itself. */
  live?: Live
}

/** Describes an endless stream to the transports of docs/extras/programs.md. */
export interface Live {
  /** The boolean parameter that makes the stream endless, if it is not always so. */
  when?: string
  /**
   * Returns the parameters that continue the stream after this row. If it returns undefined, the row is delivered together
   * with the next row that has a position.
   */
  // oxlint-disable-next-line no-explicit-any -- each route knows the type of its own rows
  resume?(row: any): object | undefined
  /** Identifies rows that only report the position. A stream that starts at the present should begin with one. */
  // oxlint-disable-next-line no-explicit-any -- each route knows the type of its own rows
  isMarker?(row: any): boolean
}

/** The part of a route that a client needs. The most used commands load only this, because schemas would double their start. */
export type Endpoint = Pick<Route, 'method' | 'path' | 'accepts' | 'repeatsLists' | 'waitsFor' | 'live'> & {
  /** Whether the route has the parameter `stale`. */
  takesStale?: boolean
}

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
  return { accepts: METHODS_WITH_BODY.includes(init.method) ? [JSON_TYPE] : [], ...init, produces }
}

/** The parameters as a handler gets them: validated, and with defaults filled in. */
export type ParamsOf<R extends Route> = z.output<R['params']>
/** The parameters as a caller gives them. Undefined values are not sent. */
export type GivenParams<R extends Route> = OptionalOrUndefined<z.input<R['params']>>
export type DocumentOf<R extends Route> = R['answers'] extends { document: infer D extends z.ZodType }
  ? z.output<D>
  : never
export type RowOf<R extends Route> = R['answers'] extends { rows: infer D extends z.ZodType } ? z.output<D> : never

type OptionalOrUndefined<T> = { [K in keyof T]: object extends Pick<T, K> ? T[K] | undefined : T[K] }

export function isRoute(value: unknown): value is Route {
  return value !== null && typeof value === 'object' && 'answers' in value && 'params' in value && 'policy' in value
}
