import { nameOfMember, type Context } from './context.ts'
import { data, heads, isPaused, type AgentRecord } from './records.ts'
import type { AgentRow } from './routes.ts'
import { settingsOf } from './settings.ts'

const OBSERVE_TIMEOUT_MS = 3000

/** Joins what is agreed about agents with what their owners observe. */
export async function agentRows(context: Context, agents: (readonly [string, AgentRecord])[]): Promise<AgentRow[]> {
  const { tree } = context.cell
  const signal = AbortSignal.timeout(OBSERVE_TIMEOUT_MS)
  const observe = async (owner: string) => {
    const seen = await context.router.call(owner, { op: 'observe' }, signal).catch(() => undefined)
    return [owner, seen && new Map(seen.map((one) => [one.name, one]))] as const
  }
  const owners = new Map(await Promise.all([...new Set(agents.map(([, { owner }]) => owner))].map(observe)))
  const placement = context.supervisor.placement()
  return agents.map(([name, record]) => {
    const [steps = 0, , waiting = 0] = heads.get(tree, name) ?? []
    const settings = settingsOf(record)
    const node = nameOfMember(context, record.owner)
    const seen = owners.get(record.owner)
    const { isAwake = false, problem = null } = seen?.get(name) ?? {}
    const obstacle = placement.obstacle(record.owner, settings) ?? (seen ? undefined : 'does not answer')
    const isStuck = obstacle !== undefined && placement.choose(settings, record.owner) === undefined
    const activity = problem !== null ? 'failing' : isAwake ? 'awake' : 'asleep'
    const closed = settings.whenLocked && context.gate.explain(settings.whenLocked)
    const held = closed ? `its triggers are held back, because ${closed}` : null
    return {
      name,
      node,
      state: isPaused(tree, name) ? 'paused' : seen === undefined ? 'unreachable' : activity,
      reason:
        problem ?? (obstacle ? `${node} ${obstacle}${isStuck ? ', and no other node can take the agent' : ''}` : held),
      code: record.code,
      generation: record.generation,
      steps,
      waiting,
      failed: [...data.keys(tree, `${name}/f/`)].length,
      settings,
    }
  })
}
