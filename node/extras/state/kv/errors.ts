import { kairos } from '../../../../protocols/shared/advice.ts'
import {
  denied,
  failed,
  invalid,
  refused,
  unhealthy,
  unreachable,
  type ErrorTable,
} from '../../../base/host/error-kinds.ts'

export const MAKE_ROOM = `delete keys that are no longer needed with ${kairos('kv rm PREFIX --prefix')}, or raise kv.quota_bytes`

export const FREE_DISK = `free some space, or delete keys with ${kairos('kv rm PREFIX --prefix')}, and then run ${kairos('kv compact REVISION')} and ${kairos('kv defrag')}`

/** What to do about the refusals that the state machine gives as a bare code. */
export const HINTS: Readonly<Record<string, string>> = {
  E_KV_FULL: `${kairos('kv status')} shows its size; ${MAKE_ROOM}`,
  E_KV_SHARED_FULL: 'delete some of them, or use another prefix for keys that no other cell reads',
  E_KV_LEASE_NOT_FOUND: `${kairos('kv lease ls')} lists the leases, and ${kairos('kv lease grant')} creates one`,
  E_KV_LEASE_FOREIGN: 'use a token of the subject that created the lease, or act as the owner of the node',
  E_KV_FUTURE_REVISION: `${kairos('kv status')} shows the present revision`,
}

export const ERRORS: ErrorTable = {
  E_KV_EMPTY_KEY: invalid('The key is empty.'),
  E_KV_TOO_LARGE: invalid('A key, a value, a request or its answer is over its size limit.', 413),
  E_KV_TOO_MANY_OPERATIONS: invalid('The transaction has too many operations, or is nested too deeply.'),
  E_KV_DUPLICATE_KEY: invalid('The transaction changes a key twice.'),
  E_KV_VALUE_PROVIDED: invalid('The put has a value, but asks to keep the old one.'),
  E_KV_LEASE_PROVIDED: invalid('The put has a lease, but asks to keep the old one.'),
  E_KV_TTL_TOO_LARGE: invalid('The TTL is over 9,000,000,000 seconds.'),
  E_KV_KEY_NOT_FOUND: refused('The key does not exist.', 404),
  E_KV_CHANGED: refused('The key does not have the expected value or revision, so nothing was changed.'),
  E_KV_COMPACTED: refused('The revision has been compacted.'),
  E_KV_FUTURE_REVISION: refused('The store has not reached this revision.'),
  E_KV_TOO_MANY_KEYS: refused(
    'The request touches too many keys: a lease may have 16,384, and comparisons may visit 32,768.',
  ),
  E_KV_FULL: refused('The store is full: it holds at most ten million keys, 100,000 leases and `kv.quota_bytes`.', 507),
  E_KV_SHARED_FULL: refused('The store already has 10,000 keys under shared/.', 507),
  E_KV_LEASE_NOT_FOUND: refused('The lease does not exist; it may have expired.', 404),
  E_KV_LEASE_EXISTS: refused('A lease with this id already exists.'),
  E_KV_LEASE_FOREIGN: denied('The lease belongs to another subject.'),
  E_KV_SLOW: failed('The watcher fell more than 4 MiB behind and was cut off.', 503),
  E_KV_UNPROVEN: unhealthy('No member of the other cell could prove the key.'),
  E_KV_FILE: invalid('The file is not a whole export of keys.'),
  E_KV_ETCD: unreachable('etcd cannot be reached, or has refused a request.'),
  E_LOCK_LOST: unhealthy('The lock was lost, so its command was ended.'),
}
