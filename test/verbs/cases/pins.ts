import type { Cases } from '../scene.ts'

const pinned = async (s) => [await s.content('--pin', '--wait')]

export const CASES: Cases = {
  'pin add': { args: async (s) => [await s.content(), '--wait'], says: /baf/, has: 'cid' },
  'pin rm': { args: pinned, says: /unpinned/, has: 'cid' },
  'pin update': { args: async (s) => [...(await pinned(s)), await s.content()], says: /baf/, has: 'cid' },
  'pin ls': { args: async (s) => (await pinned(s), []), says: /baf/, has: 'pins' },
  'pin status': { args: pinned, says: /pinned/, has: 'copies' },
  'pin recover': { args: pinned, says: /recover|again|nothing/m, has: 'recovered' },
  'pin verify': { args: pinned, says: /block/m, has: 'blocks' },
  du: { args: async (s) => (await pinned(s), []), says: /^total/m, has: 'ownBytes' },
  'pin plan': { says: /cop|nothing/m, has: 'moves' },
  'state export': { args: async (s) => (await pinned(s), ['-o', '-']), says: /"cid"/, has: 'cid' },
  'state import': { args: async (s) => [await s.file(`${await s.content()}\n`)], says: /1 imported/, has: 'imported' },
}
