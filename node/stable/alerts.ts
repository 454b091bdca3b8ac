import type { NodeContext } from '../host/node-context.ts'
import type { Seen } from './survey.ts'
import type { Missing } from './types.ts'

export async function ownAlerts(_node: NodeContext): Promise<object> {
  return {}
}
export async function alertsOf(_node: NodeContext, _member: Seen, _signal: AbortSignal): Promise<Missing[]> {
  return []
}
