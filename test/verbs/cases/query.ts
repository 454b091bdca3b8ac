import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  query: { args: ['host', '--peer', 'tw*', '--where', 'role=full', '--sort', '-quota-used'], says: /two/, has: 'data' },
}
