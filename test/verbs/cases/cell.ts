import type { Cases } from '../scene.ts'

/** Makes a cell of two that may lose a member. @returns the member that is not `s.node` */
async function pair(s) {
  s.node = await s.lone()
  return s.member()
}

/** Leaves `s.node` a stopped member of a cell of two. */
async function stopped(s) {
  s.node = await pair(s)
  await s.stage.stopAllBut(['two'])
  return ['--yes']
}

export const CASES: Cases = {
  'member ls': { says: /two .*voter/, has: 'members' },
  'member label': { args: ['two', 'rack=r1'], says: /rack/, has: 'value' },
  'member drain': { args: ['two'], says: /drain/, has: 'draining' },
  'member undrain': { args: ['two'], says: /two/, has: 'draining' },
  'member sleeps': { args: async (s) => [await pair(s)], says: /has no vote/, has: 'sleeps' },
  'member always-on': { args: ['two'], says: /always on/, has: 'sleeps' },
  'member rm': { args: async (s) => [await pair(s)], says: /removed/, has: 'reason' },
  'member replace': { args: async (s) => [(s.node = await s.lone())], says: /successor/, has: 'ticket' },
  'member rename': {
    args: async (s) => ((s.node = await s.lone()), [s.node, 'cellar']),
    says: /now called cellar/,
    has: 'before',
  },
  'member grant': { args: ['two', 'issue'], says: /two/, has: 'name' },
  'cell recover': { args: stopped, says: /voter/, has: 'generation' },
  'cell rejoin': { args: stopped, says: /join/, has: 'kept' },
  recover: { args: ['--dry-run', '--stolen', 'two'], says: /two/, has: 'losses' },
  'cell status': { says: /leader/, has: 'stateRoot' },
  'cell voters': { args: async () => ['7'], says: /fewer than 7 voters/, has: 'most' },
  'cell transfer': { args: async (s) => (await pair(s), []), says: /lead/, has: 'leader' },
  'cell snapshot': { says: /baf/m, has: 'index' },
  leave: { args: async (s) => ((s.node = await pair(s)), ['--yes']), says: /left/, has: 'left' },
}
