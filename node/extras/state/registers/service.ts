import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { MetricName } from '../../../base/telemetry/metrics.ts'
import { createMayRead, listShared } from './audience.ts'
import { hasLeftMesh } from '../../../mesh/membership/index.ts'
import { checksOf } from './checks.ts'
import { serveReplicas } from './compare.ts'
import type { Entry } from './entry.ts'
import type { Registers } from './feature.ts'
import { createHandlers } from './handlers.ts'
import { storedBytes } from './limits.ts'
import { Notifier } from './notifier.ts'
import { Replication } from './replication.ts'
import { Spaces, type Space } from './spaces.ts'
import { Views } from './views.ts'
import { Writer } from './writer.ts'

const COMPARE_EVERY_MS = 10_000

export function create(node: NodeContext): RunningFeature<Registers> {
  const { metrics } = node
  const views = new Views(node.membership)
  const notifier = new Notifier(node.events)
  const spaces = new Spaces(node.store('registers'), (space, keys) => {
    views.changed(space, keys)
    if (keys.length > 0 && space !== spaces.removals) notifier.changed(space.label)
  })
  const replication = new Replication(node, spaces)
  const writes = metrics.counter('kairos_register_writes_total', 'Register entries that this node has written')
  const send = (entry: Entry): void => {
    writes.inc()
    const space = spaces.byId(entry.space)
    if (space !== undefined) replication.announce(space, entry)
  }
  const writer = new Writer(node, spaces, send)
  const measure = (name: MetricName, help: string, of: (space: Space) => number): void => {
    const gauge = metrics.gauge(name, help)
    metrics.beforeScrape(() => gauge.set(spaces.all().reduce((sum, space) => sum + of(space), 0)))
  }
  measure(
    'kairos_register_key_entries',
    'Keys in all spaces of registers',
    (space) => space.replica.keyCount + space.archive.keyCount,
  )
  measure('kairos_register_stored_bytes', 'Size of all register entries', storedBytes)
  measure(
    'kairos_register_waiting_entries',
    'Entries that wait for earlier ones',
    ({ replica }) => replica.waitingCount,
  )
  return {
    provides: {
      listShared: () => listShared(node, spaces.all()),
      labelOf: (id) => spaces.all().find((space) => space.id === id)?.label,
      handIn: (signal) => replication.handIn(signal),
    },
    async start() {
      await spaces.load()
      replication.start()
    },
    stop: () => replication.stop(),
    handlers: [
      ...createHandlers({ node, spaces, views, writer, replication }),
      ...serveReplicas(spaces, createMayRead(node)),
    ],
    gossip: replication.gossip,
    tasks: [
      { name: 'compare registers', everyMs: COMPARE_EVERY_MS, run: () => replication.compare() },
      { name: 'archive deleted registers', everyMs: COMPARE_EVERY_MS, run: () => spaces.archive() },
    ],
    checks: () => checksOf(spaces, views, replication, (cell) => hasLeftMesh(node, cell)),
  }
}
