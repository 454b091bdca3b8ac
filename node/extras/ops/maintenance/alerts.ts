import { z } from 'zod'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { alerts } from '../watch/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { askPeer } from './node-source.ts'
import type { SurveyedNode } from './survey.ts'
import type { Missing } from './types.ts'

const QUIET_MS = 300_000
const MAX_NAMED = 8
const TIMEOUT_MS = 15_000

const answer = z.object({
  firing: z.array(z.string().max(128)).max(MAX_NAMED),
  /** The time since a critical fact last fired; null if none ever has. */
  quietMs: z.number().min(0).nullable(),
})

/** The critical facts of this node. It gives only their kinds, because their ids and texts may name the cell's data. */
export async function ownAlerts(node: NodeContext): Promise<z.output<typeof answer>> {
  const watch = await node.load(alerts)
  const firing = (await watch.facts())
    .filter(({ state, severity, isSilenced }) => state === 'firing' && severity === 'critical' && !isSilenced)
    .map(({ id }) => id.split('/')[0]!.slice(0, 128))
  const lastMs = watch.lastFactAtMs()
  return {
    firing: [...new Set(firing)].slice(0, MAX_NAMED),
    quietMs: lastMs === undefined ? null : Math.max(0, node.clock.now() - lastMs),
  }
}

export async function alertsOf(
  node: NodeContext,
  { peerId, name }: SurveyedNode,
  signal: AbortSignal,
): Promise<Missing[]> {
  const missing = (message: string): Missing[] => [{ check: 'alerts', message }]
  const request = { what: 'stable', params: { part: 'alerts' } }
  try {
    const { firing, quietMs } =
      peerId === node.membership.self.peerId
        ? await ownAlerts(node)
        : answer.parse(await askPeer(node, peerId, request, { signal, timeoutMs: TIMEOUT_MS }))
    if (firing.length > 0) return missing(`critical alerts are firing on ${name}: ${firing.join(', ')}`)
    const isRecent = quietMs !== null && quietMs < QUIET_MS
    return isRecent ? missing(`a critical alert was firing on ${name} less than five minutes ago`) : []
  } catch (error) {
    return missing(`${name} did not tell its alerts (${codeOf(error)})`)
  }
}
