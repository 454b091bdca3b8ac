import { hash } from 'node:crypto'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { KeyService } from '../kv/index.ts'
import type { Call } from './call.ts'
import type { Header, MethodName, RequestOf } from './messages.ts'

/** What the methods need of the node. */
export interface Backend {
  readonly node: Pick<NodeContext, 'api' | 'cell' | 'cellState' | 'membership'>
  readonly keys: KeyService
  header(revision: number): Header
  /** The present revision, for answers that the store did not give. It is 0 if the caller may not read it. */
  revision(caller: Caller): Promise<number>
}

export type StreamName = 'Watch' | 'LeaseKeepAlive'
export type UnaryName = Exclude<MethodName, StreamName | 'Authenticate'>
export type UnaryMethods<Names extends UnaryName> = {
  [Name in Names]: (request: RequestOf<Name>, caller: Caller, call: Call) => Promise<object>
}

/** The messages of both streams are small: the largest has two keys. */
export const MAX_STREAMED_BYTES = 16_384

export function createBackend(node: Backend['node'], keys: KeyService): Backend {
  const { meshId, self } = node.membership
  const [clusterId, memberId] = [etcdIdOf(`${meshId}/${self.cell}`), etcdIdOf(self.peerId)]
  return {
    node,
    keys,
    header: (revision) => ({ clusterId, memberId, revision, raftTerm: node.cellState?.leadership.term ?? 0 }),
    revision: (caller) =>
      keys.status(caller).then(
        ({ revision }) => revision,
        () => 0,
      ),
  }
}

/** etcd identifies clusters and members by 64 bits. */
export function etcdIdOf(name: string): string {
  return hash('sha256', name).slice(0, 16)
}
