import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  ui: { args: ['--no-open'], says: /#code=/, has: 'url' },
}
