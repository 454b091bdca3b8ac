import { writeFile } from 'node:fs/promises'
import { makeWav } from '../../helpers/sensing/wav.ts'
import type { Cases, Scene } from '../scene.ts'
import { kept } from './reading-back.ts'

async function added(scene: Scene): Promise<string[]> {
  const name = scene.name()
  await scene.did('signal', 'add', name, '--push', '--level', '--slot', '1h')
  return [name]
}

export const CASES: Cases = {
  'signal add': { args: (s) => [s.name(), '--push', '--level', '--slot', '1h'], says: /^token: +ksig_/m, has: 'url' },
  'signal show': { args: added, says: /^together: /, has: 'sites' },
  'signal watch': { args: async (s) => [...(await added(s)), '-n', '1'], says: /is not locked/, has: 'locked' },
  'signal events': { args: added, says: /not added with --chain/, has: 'events' },
  'signal ls': { args: async (s) => (await added(s)).slice(1), says: /TOGETHER/, has: 'signals' },
  'signal forget': { args: async (s) => [await kept(s), s.node], says: /removed the readings/, has: 'blocks' },
  'signal set': {
    args: async (s) => [...(await added(s)), '--field', 't'],
    says: /^changed the signal/,
    has: 'segments',
  },
  'signal feed': {
    async args(s) {
      const file = await s.file()
      await writeFile(file, makeWav({ seconds: 0.2 }))
      return [...(await added(s)), file]
    },
    says: /^fed 0.2 s/m,
    has: 'readings',
  },
  'signal rm': { args: added, says: /removed/, has: 'name' },
}
