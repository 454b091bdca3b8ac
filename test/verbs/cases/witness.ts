import { eventually } from '../../helpers/processes.ts'
import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'witness ls': {
    args: async (s) => (
      await eventually('a journal is checked', async () => /two/.test(await s.did('witness', 'ls'))),
      []
    ),
    says: /two .*whole/,
    has: 'origin',
  },
  'witness key': { says: /\+[0-9a-f]{8}\+/, has: 'key' },
}
