import type { Feature, RunningFeature } from './feature.ts'
import type { Lifecycle } from './lifecycle.ts'
import type { NodeContext } from './node-context.ts'
import { createRewindNotice } from './rewind.ts'

/** Loads and starts what the role of this node runs, one after the other. */
export async function* startFeatures(
  features: readonly Feature[],
  node: NodeContext,
  life: Lifecycle,
): AsyncGenerator<RunningFeature> {
  const { role } = node.membership.self
  for (const { name, roles, service } of features) {
    if (service === undefined || roles?.includes(role) === false) continue
    const { create } = await service()
    const running = create(node, (node.config as unknown as Record<string, unknown>)[name])
    if (running.onRewind !== undefined)
      await life.start(`${name} rewind`, () => createRewindNotice(name, running, node))
    await life.start(name, () => ({
      name,
      start: async () => running.start?.(),
      stop: async () => running.stop?.(),
    }))
    yield running
  }
}
