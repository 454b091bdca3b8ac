import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  backup: { args: async (s) => ['-o', await s.file()], says: /cell/, has: 'digest' },
  'backup verify': { args: async (s) => [await s.saved('backup')], says: /cell/, has: 'digest' },
  restore: {
    async args(s) {
      const file = await s.saved('backup')
      s.node = s.name()
      return [file, '--try']
    },
    says: /^peer: /m,
    has: 'generation',
  },
}
