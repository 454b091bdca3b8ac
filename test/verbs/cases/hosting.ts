import { eventually } from '../../helpers/processes.ts'
import type { Cases, Scene } from '../scene.ts'

/** Moves the scene to a mesh of its own with a second operator. @returns that operator's cell */
async function otherCell(s: Scene): Promise<string> {
  s.node = await s.lone()
  const cell = s.name()
  await s.stage.did(cell, ['join', await s.did('invite', '--cell', cell, '-q'), '--name', cell, '--profile', 'test'])
  const allow = ['host', 'allow', cell, '--space', '1MiB']
  await eventually('the cell is known', async () => (await s.stage.kairos(s.node, allow)).code === 0)
  return cell
}

export const CASES: Cases = {
  'host allow': { args: async (s) => [await otherCell(s), '--space', '1GiB'], says: /may keep 1/, has: 'spaceBytes' },
  'host free': { args: async (s) => [await otherCell(s)], says: /nothing that .* has released/, has: 'freed' },
  'host ls': { says: /no tenants and no hosts/, has: 'guests' },
  'host rm': { args: async (s) => [await otherCell(s)], says: /no longer hosted/, has: 'ends' },
}
