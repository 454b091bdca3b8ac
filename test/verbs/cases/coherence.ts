import type { Cases } from '../scene.ts'

const PHASES = `phase\n${Array.from({ length: 100 }, (_, k) => k).join('\n')}\n`

export const CASES: Cases = {
  'coherence show': { says: /^T_sync .*\nT_global /m, has: 'global' },
  'coherence history': { says: /TIME/, has: 'points' },
  'coherence analyze': {
    args: async (s) => [await s.file(PHASES), ...'--phase-column phase --rate 1 --omega 1 --window 50'.split(' ')],
    says: /^T: /m,
    has: 'magnitudeSquared',
  },
}
