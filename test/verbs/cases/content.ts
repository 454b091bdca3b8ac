import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  add: { args: async (s) => [await s.file('hello')], says: /added baf/, has: 'cid' },
  cat: { args: async (s) => [await s.content()], says: /^content/, has: false },
  diff: { args: async (s) => [await s.content(), await s.content()], says: /^changed/, has: 'change' },
  get: { args: async (s) => [await s.content(), '-o', await s.file()], says: /saved to/, has: 'output' },
  ls: { args: async (s) => [await s.content('--wrap-with-directory')], says: /bafk/, has: 'name' },
  stat: { args: async (s) => [await s.content()], says: /^size: /m, has: 'size' },
  'repo stat': { says: /blocks/, has: 'blocks' },
  'repo gc': { says: /removed|freed/, has: 'removed' },
  'repo verify': { args: async (s) => (await s.content('--pin', '--wait'), []), says: /blocks/, has: 'blocks' },
}
