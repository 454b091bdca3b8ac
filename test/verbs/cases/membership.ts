import type { Cases } from '../scene.ts'

async function founding(s) {
  const entry = await s.stage.did(s.name(), ['init', '--founder', '--name', 'first', '--cell', 'alpha'])
  return [await s.file(entry)]
}

export const CASES: Cases = {
  init: { args: (s) => ((s.node = s.name()), ['--profile', 'test']), says: /12D3Koo/, has: 'peerId' },
  'genesis create': { args: founding, says: /"operators"/, has: 'operators' },
  'genesis show': { says: /OPERATOR/, has: 'meshId' },
  invite: { args: ['--role', 'light'], says: /^kairos1/m, has: 'ticket' },
  'invite ls': { args: async (s) => (await s.did('invite', '-q'), []), says: /USES LEFT/, has: 'tickets' },
  'invite rm': { args: async (s) => [await s.did('invite', '-q')], says: /is void/, has: 'wasOpen' },
  join: {
    async args(s) {
      const ticket = await s.did('invite', '--role', 'light', '-q')
      s.node = s.name()
      return [ticket, '--name', s.node, '--profile', 'test']
    },
    says: /light/,
    has: 'peerId',
  },
}
