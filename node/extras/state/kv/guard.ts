import { randomBytes } from 'node:crypto'
import { MIN_LEASE_SECONDS, type Operation } from '../../../../consensus/kv/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { checkRight, type Caller } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, demand, mayAccess, type Resource } from '../../../base/http/rights.ts'
import { leavesOf } from './check.ts'
import { needsOf, READ, resourceOf, WRITE } from './rights.ts'
import type { Answers, Call, Defragmented, KeyService, Store, Watch, WatchRequest } from './types.ts'

/** Puts the checks of rights and policy in front of a store. */
export function guard(
  store: Store,
  onCall: (type: string) => void,
  defragment?: () => Promise<Defragmented>,
): KeyService {
  const ask = <C extends Call>(caller: Caller, call: C, mayList = false): Promise<Answers[C['type']]> => {
    onCall(call.type)
    return store.call(call, caller.subject, mayList)
  }
  const operate = async <C extends Operation>(
    caller: Caller,
    operation: C,
    mayList = false,
  ): Promise<Answers[C['type']]> => {
    checkRight(caller, 'read')
    if (caller.may !== undefined || caller.right !== 'admin') {
      for (const { action, resource } of needsOf(operation)) permit(caller, action, resource)
      if (leavesOf(operation).next().done) permit(caller, READ)
    }
    return ask(caller, operation, mayList)
  }
  const withAction = async <C extends Call>(caller: Caller, action: string, call: C): Promise<Answers[C['type']]> => {
    permit(caller, action, call.type === 'compact' || call.type === 'advance' ? ALL_RESOURCES : undefined)
    return ask(caller, call)
  }
  return {
    range: (caller, request) => operate(caller, { ...request, type: 'range' }),
    put: (caller, request) => operate(caller, { ...request, type: 'put' }),
    deleteRange: (caller, request) => operate(caller, { ...request, type: 'deleteRange' }),
    txn: (caller, request) => operate(caller, { ...request, type: 'txn' }),
    compact: (caller, revision) => withAction(caller, WRITE, { type: 'compact', revision }),
    advance: (caller, revision) => withAction(caller, WRITE, { type: 'advance', revision }),
    async defragment(caller) {
      permit(caller, WRITE, ALL_RESOURCES)
      if (defragment !== undefined) return defragment()
      throw new CodedError('E_NOT_IN_ROLE', 'a light node stores no keys', {
        hint: 'defragment each full node of the cell',
      })
    },
    withListings: (caller, operation) => operate(caller, operation, true),
    watch: (caller, request, signal) => guardedWatch(store, caller, request, signal),
    leaseGrant: (caller, ttl, id) =>
      withAction(caller, WRITE, { type: 'grant', id: id || newLeaseId(), ttl: Math.max(ttl, MIN_LEASE_SECONDS) }),
    leaseRevoke: (caller, id) => withAction(caller, WRITE, { type: 'revoke', id }),
    leaseKeepAlive: (caller, id) => withAction(caller, WRITE, { type: 'renew', id }),
    async leaseTimeToLive(caller, id, keys = false) {
      const lease = await withAction(caller, READ, { type: 'timeToLive', id, keys })
      return { ...lease, keys: lease.keys.filter((key) => mayAccess(caller, READ, resourceOf({ key }))) }
    },
    leases: (caller) => withAction(caller, READ, { type: 'leases' }),
    status: (caller) => withAction(caller, READ, { type: 'status' }),
  }
}

/** The right is checked again for each response, because the policy can change while a watch runs. */
function guardedWatch(store: Store, caller: Caller, request: WatchRequest, signal: AbortSignal): Watch {
  const resource = resourceOf(request)
  permit(caller, READ, resource)
  const watch = store.watch(request, caller.ended === undefined ? signal : anySignal([signal, caller.ended]))
  async function* responses() {
    for await (const response of watch.responses) {
      permit(caller, READ, resource)
      yield response
    }
  }
  return { responses: responses(), requestProgress: () => watch.requestProgress() }
}

/** @param resource - if it is omitted, the action for any resource is enough */
function permit(caller: Caller, action: string, resource?: Resource): void {
  checkRight(caller, action === WRITE ? 'admin' : 'read')
  caller.ended?.throwIfAborted()
  if (resource !== undefined) return demand(caller, action, resource)
  const refusal = caller.refusal?.(action)
  if (refusal !== undefined) throw refusal
}

/** etcd's clients expect a positive int64. */
function newLeaseId(): string {
  const id = randomBytes(8)
  id[0] = (id[0]! & 0x7f) | 0x10
  return id.toString('hex')
}
