import type { Cases, Scene } from '../scene.ts'

async function added(scene: Scene): Promise<string[]> {
  const name = scene.name()
  await scene.did('signal', 'add', name, '--push', '--level', '--slot', '1h')
  return [name]
}

export const CASES: Cases = {
  'signal add': { args: (s) => [s.name(), '--push', '--level', '--slot', '1h'], says: /^token: +ksig_/m, has: 'url' },
  'signal show': { args: added, says: /^together: /, has: 'sites' },
  'signal ls': { args: async (s) => (await added(s)).slice(1), says: /TOGETHER/, has: 'signals' },
  'signal rm': { args: added, says: /removed/, has: 'name' },
}
