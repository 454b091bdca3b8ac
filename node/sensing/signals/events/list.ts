import type { NodeContext } from '../../../base/host/node-context.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { describeEvent } from '../../../mesh/chain/index.ts'
import type { ListedEvent } from '../../coherence/index.ts'
import type { Site } from '../compare.ts'
import type { listSignalEvents } from '../routes.ts'

/** The chain knows a rhythm and no name, so an event belongs to the signal that fed the chain then, if that is known. */
export async function listEvents(
  node: NodeContext,
  { name, limit }: { name: string; limit: number },
  sites: readonly Site[],
): Promise<DocumentOf<typeof listSignalEvents>> {
  const feeding = sites.filter(({ isOwn, standing, feed }) =>
    isOwn ? node.coherence.feed?.name === name : (feed ?? standing),
  )
  const hasRhythm = (hz: number): boolean =>
    feeding.some(({ omega }) => Math.abs((omega ?? 0) / (2 * Math.PI * hz) - 1) < 1e-6)
  async function collect<Listed extends ListedEvent, More>(all: AsyncIterable<Listed>, more: (one: Listed) => More) {
    const rows = []
    for await (const listed of all) {
      const { signal, event, height, timeMs } = listed
      if (signal === undefined ? !hasRhythm(event.nominalHz) : signal !== name) continue
      // After a rewind, another epoch may have the same height.
      const isKept = (await node.chain.findHeader(height))?.time === timeMs
      rows.push({ height, ...more(listed), ...describeEvent(event), ...(!isKept && { isPruned: true as const }) })
      if (rows.length > limit) break
    }
    return rows
  }
  const events = await collect(node.signedEvents.list(), () => ({}))
  const siteEvents = await collect(node.siteEvents.list(), ({ site, cell }) => ({ ...site, cell }))
  const since = await node.signedEvents.findCoverage()
  const isSigning = node.chain.state.policy.events === true && node.reference() === 'mesh'
  return {
    name,
    feedsChain: feeding.length > 0,
    isSigning,
    hasMore: Math.max(events.length, siteEvents.length) > limit,
    ...(since && { completeSince: { height: since.height, time: new Date(since.timeMs).toISOString() } }),
    events: events.slice(0, limit),
    siteEvents: siteEvents.slice(0, limit),
    ...(node.siteEvents.isPartial && { lacksSiteEvents: true }),
  }
}
