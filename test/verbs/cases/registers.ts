import type { Cases, Scene } from '../scene.ts'

async function space(s: Scene): Promise<string> {
  const name = s.name()
  await s.did('space', 'create', name)
  return name
}

async function written(s: Scene): Promise<string[]> {
  const key = `${await space(s)}/plan`
  await s.did('reg', 'set', key, 'north')
  return [key]
}

export const CASES: Cases = {
  'space create': { args: (s) => [s.name()], says: /can be written by/, has: 'writers' },
  'space set': { args: async (s) => [await space(s), '--share', 'mesh'], says: /shares the space/, has: 'audience' },
  'space rm': { args: async (s) => [await space(s)], says: /removed the space/, has: 'writers' },
  'space ls': { args: async (s) => (await space(s), []), says: /NAME +WRITERS/, has: 'spaces' },
  'reg set': { args: async (s) => [`${await space(s)}/plan`, 'north'], says: /plan: north \(one\)/, has: 'values' },
  'reg get': { args: written, says: /^north$/m, has: 'values' },
  'reg ls': { args: written, says: /plan: north/, has: 'values' },
  'reg rm': { args: written, says: /deleted/, has: 'values' },
  'reg observe': { args: written, says: /plan: north/, has: 'values' },
  'reg entangle': {
    args: (s) => written(s).then(([key]) => [key, `${key}-b`]),
    says: /entangled .*plan-b/,
    has: 'entangled',
  },
  'reg watch': { args: written, says: /north|ready/, has: false, isEndless: true },
}
