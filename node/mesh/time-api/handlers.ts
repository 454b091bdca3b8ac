import { Readable } from 'node:stream'
import type { RunningFeature } from '../../base/host/feature.ts'
import { awaitMeshTime } from '../../base/host/mesh-time.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { clock, recordedTimes, trustJump, finiteOrNull, preciseIso, requireTrustedTime } from '../time/index.ts'
import { listTimeSources, resetClock, showTime, stampTime, trustClock, type TimeDocument } from './routes.ts'

export function create(node: NodeContext): RunningFeature {
  return {
    handlers: [
      serve(showTime, ({ signal }) => documentOf(node, signal)),
      serve(listTimeSources, () => ({ sources: node.use(clock).rows() })),
      serve(stampTime, async ({ params: { sha256, from }, signal }) => {
        requireTrustedTime(node.clock)
        await awaitMeshTime(node.meshTime)
        const { collectStamp } = await import('./collect-stamp.ts')
        const proof = await collectStamp(node, Uint8Array.from(Buffer.from(sha256, 'hex')), from, signal)
        return Readable.from([proof])
      }),
      serve(trustClock, async () => ({ done: await trustJump(node, 'the operator') })),
      serve(resetClock, async () => ({ done: await node.clock.reset() })),
    ],
  }
}

async function documentOf(node: NodeContext, signal: AbortSignal): Promise<TimeDocument> {
  // Showing the ceiling prolongs the wait, which a caller that has given up is not worth.
  if (!(await awaitMeshTime(node.meshTime))) signal.throwIfAborted()
  const { cell, chain } = recordedTimes(node)
  const { time, state, boundMs, utcBoundMs, hostAheadMs } = await node.use(clock).readOnce()
  return {
    time: preciseIso(time),
    unixMs: time,
    state,
    boundMs: finiteOrNull(boundMs),
    earliest: finiteOrNull(time - boundMs),
    latest: finiteOrNull(time + boundMs),
    utcBoundMs: finiteOrNull(utcBoundMs),
    hostAheadMs,
    system: iso(node.clock.system()),
    trusted: iso(node.clock.now()),
    jumpMs: node.clock.jumpMs,
    behindMs: node.clock.behindMs,
    cell: cell === 0 ? null : iso(cell),
    chain: chain === 0 ? null : iso(chain),
  }
}

function iso(ms: number): string {
  return new Date(ms).toISOString()
}
