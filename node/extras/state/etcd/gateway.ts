import { json } from '../../../base/http/answer.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { Backend } from './backend.ts'
import { errorReply, JsonCall } from './json-call.ts'
import type { MethodName } from './messages.ts'
import { VERSION } from './methods-cluster.ts'
import type { Router } from './router.ts'
import { callEtcdGateway, showEtcdHealth, showEtcdVersion } from './routes.ts'
import { notServed, type CODES, type GrpcError } from './status.ts'

const BY_PATH = new Map<string, MethodName>([
  ['kv/range', 'Range'],
  ['kv/put', 'Put'],
  ['kv/deleterange', 'DeleteRange'],
  ['kv/txn', 'Txn'],
  ['kv/compaction', 'Compact'],
  ['watch', 'Watch'],
  ['lease/grant', 'LeaseGrant'],
  ['lease/keepalive', 'LeaseKeepAlive'],
  ['lease/revoke', 'LeaseRevoke'],
  ['lease/timetolive', 'LeaseTimeToLive'],
  ['lease/leases', 'LeaseLeases'],
  ['kv/lease/revoke', 'LeaseRevoke'],
  ['kv/lease/timetolive', 'LeaseTimeToLive'],
  ['kv/lease/leases', 'LeaseLeases'],
  ['maintenance/status', 'Status'],
  ['maintenance/defragment', 'Defragment'],
  ['maintenance/alarm', 'Alarm'],
  ['cluster/member/list', 'MemberList'],
  ['auth/authenticate', 'Authenticate'],
])

/** Calls through the gateway appear in the same log and metrics as those by gRPC. */
interface Outcomes {
  count(method: string, status: keyof typeof CODES): void
  failureOf(method: string, error: unknown): GrpcError
}

/** What etcd serves over HTTP/1.1. */
export function gatewayHandlers(backend: Backend, router: Router, outcomes: Outcomes): Handler[] {
  return [
    serve(showEtcdVersion, () => ({ etcdserver: VERSION, etcdcluster: VERSION, storage: VERSION })),
    serve(showEtcdHealth, async ({ params: { serializable, exclude } }) => {
      const reason = await illnessOf(backend, router, !serializable, exclude)
      const forInflux = { name: 'kairos', status: reason === '' ? 'pass' : 'fail', message: reason || 'ready' }
      return json({ health: String(reason === ''), reason, ...forInflux }, reason === '' ? 200 : 503)
    }),
    serve(callEtcdGateway, (http) => {
      const name = BY_PATH.get(http.params.rest)
      if (name === undefined) return errorReply(notServed(`/v3/${http.params.rest}`))
      const call = new JsonCall(name, http, (status) => outcomes.count(name, status))
      router
        .serve(name, call, () => undefined)
        .catch((error: unknown) => {
          if (!call.isEnded) call.end(outcomes.failureOf(name, error))
        })
      return call.reply
    }),
  ]
}

/** @returns etcd's reason for ill health, or the empty string */
async function illnessOf({ keys }: Backend, router: Router, needsQuorum: boolean, exclude: string[]): Promise<string> {
  if (needsQuorum && !router.hasLeader) return 'RAFT NO LEADER'
  try {
    await keys.range(OWNER, { key: Uint8Array.of(0), countOnly: true, serializable: !needsQuorum })
    return (await keys.status(OWNER)).isFull && !exclude.includes('NOSPACE') ? 'ALARM NOSPACE' : ''
  } catch {
    return 'RANGE ERROR'
  }
}
