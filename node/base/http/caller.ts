import { timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { Member } from '../../../protocols/admission/types.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Right } from './right-list.ts'
import type { Resource } from './rights.ts'
import type { Policy } from './route.ts'

/** Who makes a call. An authenticator may add fields of its own, which its authoriser can then read. */
export interface Caller {
  /** The journal records this name, so it must not be a secret. */
  name: string
  /** The strictest policy that the caller satisfies. */
  right: Policy
  /** The subject of a capability token. It owns what the caller creates, such as leases. */
  subject?: string
  /** `SUBJECT/ID` of the token from which the caller has its rights, directly or as an agent. */
  tokenName?: string
  /** The peer id of the member that issued or renewed that token. */
  tokenSigner?: string
  /** The rights of that token, which a node passes on with a call that it forwards. */
  rights?: readonly Right[]
  /** The rights of that token before it was narrowed. */
  issued?: readonly Right[]
  /** The member that makes the call, if it has come from another node. */
  peer?: Member
  /** Says whether a capability token allows this now. A caller without this function is limited only by `right`. */
  may?(action: string, resource: Resource): boolean
  /**
   * Says why `may` refuses. Without a resource, the action for any resource is enough. Without an action, the answer says
   * whether the token has ended.
   */
  refusal?(action?: string, resource?: Resource): CodedError | undefined
  /**
   * Says whether the caller has made the resource itself, which allows an action that its rights do not cover. Without
   * a resource, the answer says whether there may be such resources. The dispatcher adds this to the caller of a token.
   */
  owns?(action: string, resource?: string): boolean
  /** When the caller's token expires, in Unix milliseconds. */
  expiresAtMs?: number
  /** Aborts when the caller's token expires or is revoked. */
  readonly ended?: AbortSignal
}

/** The holder of `api.token`. */
export const OWNER: Caller = Object.freeze({ name: 'owner', right: 'admin' })
/** The caller of a route that needs no token. */
export const ANONYMOUS: Caller = Object.freeze({ name: 'anonymous', right: 'none' })
/** The caller of what the node does by itself. No request can have it. */
export const NODE: Caller = Object.freeze({ name: 'node', right: 'admin' })

/**
 * For whom work is done. An operation that checks a right takes this in place of a signal, so that it holds every route
 * and transport to the same rule. A handler passes on the `asker` of its call, and other work uses `ownWork`.
 */
export interface Asker {
  caller: Caller
  signal: AbortSignal
  /** The call has the parameter `stale`, so an answer may be out of date. */
  stale: boolean
}

/** Work with every right: the node's own tasks, and a feature that reads its own data for a call that it has allowed. */
export function ownWork(signal: AbortSignal): Asker {
  return { caller: NODE, signal, stale: false }
}

/** What an authenticator sees of a request. Transports other than HTTP give only the `authorization` header. */
export interface Credentials {
  headers: IncomingHttpHeaders
  method?: string | undefined
  url?: string | undefined
  socket?: Socket
}

/** An authenticator. It returns undefined for credentials that are not its own, and may throw to refuse them. */
export type Admit = (credentials: Credentials) => Caller | undefined | Promise<Caller | undefined>

/** @throws {CodedError} E_UNAUTHORIZED, E_READ_ONLY */
export function checkRight({ right }: Caller, policy: Policy): void {
  if (policy === 'none' || right === 'admin' || right === policy) return
  if (right !== 'read') throw unauthorized('the request has no token')
  throw new CodedError('E_READ_ONLY', 'this session is read-only', {
    hint: `run ${kairos('ui')} to open a page with write access`,
  })
}

/** Finds the token after `Bearer` or `Token`, or in the password of basic authentication, whose user name is ignored. */
export function bearerOf(authorization: string | undefined): string | undefined {
  const [, basic, value] = /^(?:Bearer|Token|(Basic)) +([\w.~+/=-]+)$/i.exec(authorization ?? '') ?? []
  if (basic === undefined) return value
  return /^[^:]*:([\w.~+/=-]+)$/.exec(Buffer.from(value!, 'base64').toString())?.[1]
}

/** @throws {CodedError} E_UNAUTHORIZED unless the Authorization header holds the node's token */
export function authenticateOwner(authorization: string | undefined, token: string): Caller {
  const given = bearerOf(authorization)
  if (given !== undefined && equalInConstantTime(given, token)) return OWNER
  throw unauthorized(authorization === undefined ? 'the request has no token' : 'the token is not valid for this node')
}

function unauthorized(message: string): CodedError {
  return new CodedError('E_UNAUTHORIZED', message, {
    hint: `use a token from ${kairos('token create')}, or the content of api.token in the node’s directory; over HTTP, send "Authorization: Bearer TOKEN"`,
  })
}

/** The time reveals only the token's length, which is not a secret. */
function equalInConstantTime(a: string, b: string): boolean {
  const [one, other] = [Buffer.from(a), Buffer.from(b)]
  return one.byteLength === other.byteLength && timingSafeEqual(one, other)
}
