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
  'witness status': { says: /^The journal is whole[^]*\nmeta +checks of journals[^]*Observed uptime/, has: 'layers' },
  'witness key': { says: /\+[0-9a-f]{8}\+/, has: 'key' },
}
