import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  query: { args: ['status', '--peer', 'tw*', '--where', 'role=full'], says: /two/, has: 'data' },
}
