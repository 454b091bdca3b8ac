import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'journal ls': { says: /call|event|phase/, has: 'index' },
  'journal tail': { says: /call|event|phase/, has: 'index', isEndless: true },
  'journal head': { says: /kairos\.mesh\//, has: 'checkpoint' },
  'journal order': { args: ['one#0', 'one#1'], says: /before|first/, has: 'order' },
  'journal prove': { args: async (s) => ['0', '-o', await s.file()], says: /\/n\d+/, has: 'file' },
  'journal verify': { args: async (s) => [await s.saved('journal', 'prove', '0')], says: /checked by/, has: 'row' },
  'journal export': { args: async (s) => [await s.file()], says: /entries in/, has: 'size' },
  'journal renew': {
    args: async (s) => ((s.node = await s.lone()), ['--yes']),
    says: /kairos\.mesh\/\S+\/1$/m,
    has: 'origin',
  },
  'memory snapshot': { args: ['--note', 'new meter'], says: /note: +new meter/, has: 'note' },
  memory: { args: () => [new Date().toISOString()], says: /epoch/, has: 'height' },
}
