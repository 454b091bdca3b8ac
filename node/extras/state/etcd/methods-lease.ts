import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { LeaseState } from '../kv/index.ts'
import { MAX_STREAMED_BYTES, type Backend, type UnaryMethods } from './backend.ts'
import type { Call } from './call.ts'
import { METHODS } from './messages.ts'
import { etcdError, grpcErrorOf } from './status.ts'

/** Each renewal goes through Raft, so a client with many leases on one stream needs several under way. */
const RENEWALS_AT_ONCE = 64

type Names = 'LeaseGrant' | 'LeaseRevoke' | 'LeaseTimeToLive' | 'LeaseLeases'

export function leaseMethods(backend: Backend): UnaryMethods<Names> {
  const { keys, header } = backend
  return {
    async LeaseGrant({ ttl = 0, id }, caller) {
      const lease = await keys.leaseGrant(caller, ttl, id)
      return { ...lease, header: header(lease.revision) }
    },
    async LeaseRevoke({ id }, caller) {
      if (!id) throw etcdError('E_KV_LEASE_NOT_FOUND')
      return { header: header((await keys.leaseRevoke(caller, id)).revision) }
    },
    LeaseTimeToLive: ({ id = '', keys: withKeys }, caller) =>
      leaseOrMissing(backend, caller, { id, ttl: -1 }, () => keys.leaseTimeToLive(caller, id, withKeys)),
    async LeaseLeases(_, caller) {
      const { revision, leases } = await keys.leases(caller)
      return { header: header(revision), leases: leases.map((id) => ({ id })) }
    },
  }
}

/** Answers the renewals of a stream in their order. */
export async function keepAlive(backend: Backend, caller: Caller, call: Call): Promise<void> {
  const { request, response } = METHODS.LeaseKeepAlive
  const sending: Promise<void>[] = []
  for await (const message of call.requests(MAX_STREAMED_BYTES)) {
    const { id = '' } = request.decode(message)
    const renewal = leaseOrMissing(backend, caller, { id, ttl: 0 }, () => backend.keys.leaseKeepAlive(caller, id))
    const sent = Promise.all([renewal, sending.at(-1)]).then(([lease]) => call.send(() => [response.frame(lease)]))
    sending.push(sent.catch((error: unknown) => call.end(grpcErrorOf(error))))
    if (sending.length >= RENEWALS_AT_ONCE) await sending.shift()
  }
  await Promise.all(sending)
}

/** etcd reports a missing lease by a special TTL instead of an error. */
async function leaseOrMissing(
  { header, revision }: Backend,
  caller: Caller,
  missing: { id: string; ttl: number },
  ask: () => Promise<LeaseState>,
): Promise<object> {
  try {
    const lease = missing.id === '' ? undefined : await ask()
    if (lease !== undefined) return { ...lease, header: header(lease.revision) }
  } catch (error) {
    if (codeOf(error) !== 'E_KV_LEASE_NOT_FOUND') throw error
  }
  return { ...missing, header: header(await revision(caller)) }
}
