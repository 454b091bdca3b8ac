import { freePort } from '../../helpers/ports.ts'
import { eventually } from '../../helpers/processes.ts'
import type { Cases } from '../scene.ts'

async function published(s): Promise<string> {
  s.node = await s.founder()
  await s.stage.run(s.node, { KAIROS_GATEWAY_PORT: String(await freePort()) })
  await eventually('the cell has a leader', async () => (await s.stage.kairos(s.node, ['pin', 'ls'])).code === 0)
  return s.content('--pin', '--public')
}

export const CASES: Cases = {
  'gateway url': { args: async (s) => [await published(s)], says: /^http:\/\/baf\w+\.ipfs\.localhost:/, has: 'url' },
  'gateway ls': { args: async (s) => (await published(s), []), says: /\.ipfs\.localhost:/, has: 'blocks' },
}
