import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { checkValues } from '../schemas/index.ts'
import type { KeysConfig } from './config.ts'
import { KeyDisk } from './disk.ts'
import { guard } from './guard.ts'
import { createHandlers } from './handlers.ts'
import { LocalStore, type Validate } from './local-store.ts'
import { RemoteStore } from './remote-store.ts'
import { checkRoom } from './room.ts'
import { servePeers } from './serve-peers.ts'
import type { KeyService } from './types.ts'

export function create(node: NodeContext, config: KeysConfig): RunningFeature<KeyService> {
  const stopping = new AbortController()
  const validate: Validate = (puts) => checkValues(node, 'kv', puts)
  const local = node.cellState && new LocalStore(node.cellState, node.clock, validate, config.quota_bytes)
  const calls = node.metrics.counter('kairos_kv_requests_total', 'Requests for keys, by type', ['type'])
  const disk = local && (local.disk = new KeyDisk(node, local))
  const defragment = disk && (() => disk.defragment(stopping.signal))
  const keys = guard(local ?? new RemoteStore(node, stopping.signal), (type) => calls.inc({ type }), defragment)
  const common = { provides: keys, handlers: createHandlers(node, keys) }
  const abort = (): void => stopping.abort(new CodedError('E_STOPPING', 'the node is stopping'))
  if (local === undefined || disk === undefined)
    return { ...common, answers: { async *kv() {} }, stop: async () => abort() }
  measure(node, local)
  return {
    ...common,
    handlers: [...common.handlers, ...servePeers(node, local)],
    async start() {
      await disk.start()
      local.start()
    },
    async stop() {
      local.stop()
      abort()
    },
    tasks: [
      {
        name: 'expire leases and keys',
        get everyMs() {
          return local.maintainEveryMs
        },
        run: (signal) => local.maintain(signal),
      },
      { name: 'restart the expiry of keys', everyMs: 5000, run: () => local.restartExpiry() },
      { name: 'free the room of deleted keys', everyMs: 5_000, run: (signal) => disk.maintain(signal) },
      { name: 'report progress to watchers', everyMs: 5_000, run: () => local.notifyWatchers() },
    ],
    answers: {
      async *kv() {
        yield local.status()
      },
    },
    checks: () => [checkRoom(local.status(), disk.isFull)],
  }
}

function measure({ metrics }: NodeContext, store: LocalStore): void {
  const gauges = [
    ['revision', metrics.gauge('kairos_kv_revision_entries', 'Current revision of the keys')],
    ['keys', metrics.gauge('kairos_kv_stored_entries', 'Keys in the store')],
    ['bytes', metrics.gauge('kairos_kv_stored_bytes', 'Size of the keys and values')],
    ['historyBytes', metrics.gauge('kairos_kv_history_bytes', 'Size of the history of the keys')],
    ['leases', metrics.gauge('kairos_kv_lease_entries', 'Leases in the store')],
  ] as const
  const watches = metrics.gauge('kairos_kv_watch_entries', 'Watches of keys on this node')
  metrics.beforeScrape(() => {
    const status = store.status()
    for (const [name, gauge] of gauges) gauge.set(status[name])
    watches.set(store.hub.size)
  })
}
