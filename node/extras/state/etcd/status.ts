import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { kindOf } from '../../../base/host/errors.ts'

/** The status codes of gRPC that we use, with the names that Go prints. */
export const CODES = {
  OK: 0,
  Canceled: 1,
  InvalidArgument: 3,
  DeadlineExceeded: 4,
  NotFound: 5,
  PermissionDenied: 7,
  ResourceExhausted: 8,
  FailedPrecondition: 9,
  OutOfRange: 11,
  Unimplemented: 12,
  Internal: 13,
  Unavailable: 14,
  Unauthenticated: 16,
} as const
type Code = keyof typeof CODES

export class GrpcError extends Error {
  readonly status: Code

  constructor(status: Code, message: string) {
    super(message)
    this.status = status
  }
}

/** Clients compare these texts literally, so they must stay exactly as etcd has them. */
const ETCD_ERRORS: Readonly<Record<string, readonly [Code, string]>> = {
  E_KV_EMPTY_KEY: ['InvalidArgument', 'key is not provided'],
  E_KV_KEY_NOT_FOUND: ['InvalidArgument', 'key not found'],
  E_KV_VALUE_PROVIDED: ['InvalidArgument', 'value is provided'],
  E_KV_LEASE_PROVIDED: ['InvalidArgument', 'lease is provided'],
  E_KV_TOO_MANY_OPERATIONS: ['InvalidArgument', 'too many operations in txn request'],
  E_KV_DUPLICATE_KEY: ['InvalidArgument', 'duplicate key given in txn request'],
  E_KV_TOO_LARGE: ['InvalidArgument', 'request is too large'],
  E_KV_COMPACTED: ['OutOfRange', 'mvcc: required revision has been compacted'],
  E_KV_FUTURE_REVISION: ['OutOfRange', 'mvcc: required revision is a future revision'],
  E_KV_FULL: ['ResourceExhausted', 'mvcc: database space exceeded'],
  E_DISK_FULL: ['ResourceExhausted', 'mvcc: database space exceeded'],
  E_KV_LEASE_NOT_FOUND: ['NotFound', 'requested lease not found'],
  E_KV_LEASE_EXISTS: ['FailedPrecondition', 'lease already exists'],
  E_KV_TTL_TOO_LARGE: ['OutOfRange', 'too large lease TTL'],
  E_KV_LEASE_FOREIGN: ['PermissionDenied', 'permission denied'],
  E_FORBIDDEN: ['PermissionDenied', 'permission denied'],
  E_READ_ONLY: ['PermissionDenied', 'permission denied'],
  E_UNAUTHORIZED: ['Unauthenticated', 'invalid auth token'],
  E_CELL_BUSY: ['ResourceExhausted', 'too many requests'],
  E_NO_QUORUM: ['Unavailable', 'no leader'],
  E_OUTCOME_UNKNOWN: ['Unavailable', 'request timed out'],
  E_STOPPING: ['Unavailable', 'server stopped'],
}

/** An error that etcd has no text for gets the code that matches its HTTP status. */
const BY_HTTP_STATUS: Readonly<Record<number, Code>> = {
  400: 'InvalidArgument',
  401: 'Unauthenticated',
  403: 'PermissionDenied',
  404: 'NotFound',
  409: 'FailedPrecondition',
  413: 'ResourceExhausted',
  422: 'InvalidArgument',
  502: 'Unavailable',
  503: 'Unavailable',
  504: 'Unavailable',
  507: 'ResourceExhausted',
}

/** Returns etcd's error for one of our codes. */
export function etcdError(code: string): GrpcError {
  const [status, text] = ETCD_ERRORS[code]!
  return new GrpcError(status, `etcdserver: ${text}`)
}

/** @param path - of gRPC or of the JSON gateway */
export function notServed(path: string): GrpcError {
  const advice = /maintenance\/snapshot$/i.test(path)
    ? `save the cell with ${kairos('backup -o FILE')}, and restore it with ${kairos('restore FILE')}`
    : 'see docs/extras/etcd.md'
  return new GrpcError('Unimplemented', `kairos: ${path} is not served; ${advice}`)
}

export function grpcErrorOf(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error
  if (Object.hasOwn(ETCD_ERRORS, codeOf(error))) return etcdError(codeOf(error))
  if (!(error instanceof CodedError))
    return new GrpcError('Internal', 'kairos: internal error; see the log of the node')
  const text = `kairos: ${error.message}${error.hint === undefined ? '' : `; ${error.hint}`} [${error.code}]`
  return new GrpcError(BY_HTTP_STATUS[kindOf(error).status] ?? 'Internal', text)
}
