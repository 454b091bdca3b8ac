import { writeFile } from 'node:fs/promises'
import type { Cases } from '../scene.ts'

async function script(s) {
  const file = `${await s.file()}.js`
  await writeFile(file, 'export default { add(n, me) { me.log("adding"); return (me.state.n = n) } }')
  return file
}

/** The arguments of a verb, beginning with the name of something that was just started. */
const started =
  (group, ...rest) =>
  async (s) => {
    const name = s.name()
    await s.did(group, 'start', name, await script(s))
    return [name, ...rest]
  }

async function queued(s) {
  const [name] = await started('collective')(s)
  await s.did('collective', 'autoscale', name, '--max', '4')
  return [name, 'add', '2']
}

async function asked(s) {
  const [name] = await started('agent')(s)
  await s.did('agent', 'ask', name, 'add', '1')
  return [name]
}

export const CASES: Cases = {
  'agent start': { args: async (s) => [s.name(), await script(s)], says: /started \w+ on/, has: 'node' },
  'agent update': { args: started('agent', '--arg', 'a=b'), says: /updated/, has: 'generation' },
  'agent ask': { args: started('agent', 'add', '2'), says: /^2$/m, has: 'reply' },
  'agent send': { args: started('agent', 'add', '2'), says: /sent to/, has: 'isRepeated' },
  'agent ls': { says: /NAME|no agents/, has: 'agents' },
  'agent show': { args: asked, says: /"n":1/, has: 'state' },
  'agent failed': { args: started('agent'), says: /nothing was set aside/, has: 'failed' },
  'agent logs': { args: asked, says: /adding/, has: 'text' },
  'agent retry': { args: started('agent'), says: /queued 0 messages/, has: 'count' },
  'agent move': { args: started('agent', 'one'), says: /runs on one/, has: 'node' },
  'agent pause': { args: started('agent'), says: /paused/, has: 'isPaused' },
  'agent resume': { args: started('agent'), says: /resumed/, has: 'isPaused' },
  'agent rm': { args: started('agent'), says: /removed/, has: 'unhandled' },
  'agent test': { args: async (s) => [await script(s), 'add=2'], says: /add -> 2/, has: 'state' },
  'agent new': { args: async (s) => [await s.file()], says: /wrote/, has: 'file' },
  'collective start': { args: async (s) => [s.name(), await script(s)], says: /has 3 members/, has: 'members' },
  'collective update': { args: started('collective', '--arg', 'a=b'), says: /updated 3/, has: 'members' },
  'collective ask': { args: started('collective', 'add', '2', '--vote', 'majority'), says: /3 of 3/, has: 'tally' },
  'collective ls': { says: /NAME|no collectives/, has: 'collectives' },
  'collective scale': { args: started('collective', '1'), says: /has 1 member/, has: 'members' },
  'collective autoscale': { args: started('collective', '--max', '4'), says: /scales from 1 to 4/, has: 'scaling' },
  'collective send': { args: queued, says: /sent to/, has: 'isRepeated' },
  'collective rm': { args: started('collective'), says: /removed/, has: 'members' },
}
