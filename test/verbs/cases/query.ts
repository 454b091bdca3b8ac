import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  query: { args: ['status', '--peer', 'two'], says: /two/, has: 'data' },
}
