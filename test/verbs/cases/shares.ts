import type { Cases } from '../scene.ts'

const shared = (s) => s.content('--pin', '--share', 'mesh')

export const CASES: Cases = {
  'share ls': { args: async (s) => (await shared(s), []), says: /^pin .* mesh/m, has: 'shares' },
  'share rm': { args: async (s) => ['pin', await shared(s)], says: /with mesh has ended/, has: 'ended' },
  'share all': {
    args: async (s) => ((s.node = await s.lone()), ['--yes']),
    says: /shares all its data with mesh/,
    has: 'audience',
  },
  // test/simulated/withdrawn.test.ts restores a cell, which then has something to confirm.
  'share confirm': { says: /Nothing is unconfirmed/, has: 'confirmed' },
}
