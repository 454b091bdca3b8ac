import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'peer ls': { says: /\btwo\b/, has: 'peers' },
  'peer ping': { args: ['two', '--count', '1'], says: /ms/, has: 'roundTripMs' },
  'peer connect': {
    args: async (s) => [(await s.stage.json('two', ['id'])).addresses[0]],
    says: /two/m,
    has: 'peerId',
  },
  'peer rm': {
    async args(s) {
      const [name, ticket] = [s.name(), await s.did('invite', '--role', 'light', '-q')]
      return [(await s.stage.json(name, ['join', ticket, '--name', name, '--profile', 'test'])).peerId, '--lost']
    },
    says: /removed/m,
    has: 'reason',
  },
}
