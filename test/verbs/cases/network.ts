import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'peers ls': { says: /\btwo\b/, has: 'peers' },
  'peers ping': { args: ['two', '--count', '1'], says: /ms/, has: 'roundTripMs' },
  'peers connect': {
    args: async (s) => [(await s.stage.json('two', ['id'])).addresses[0]],
    says: /two/m,
    has: 'peerId',
  },
  'peers rm': {
    async args(s) {
      const [name, ticket] = [s.name(), await s.did('invite', '--role', 'light', '-q')]
      return [(await s.stage.json(name, ['join', ticket, '--name', name, '--profile', 'test'])).peerId]
    },
    says: /removed/m,
    has: 'reason',
  },
}
