import { z } from 'zod'

export const section = z
  .strictObject({
    enabled: z.boolean().exactOptional().describe('Whether this node runs agents; by default as jobs.enabled.'),
  })
  .prefault({})
  .describe('Agents and collectives.')

type Switches = Partial<Record<'agents' | 'jobs', { enabled?: boolean }>>

/** An operator who turns jobs off wants no programs of others on the node, unless agents are turned on explicitly. */
export function runsAgents(config: object): boolean {
  const { agents, jobs } = config as Switches
  return agents?.enabled ?? jobs?.enabled ?? true
}
