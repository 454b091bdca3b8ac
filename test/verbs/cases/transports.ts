import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  mcp: { args: ['--list'], says: /^names_get +Returns the CID/m, has: 'isWrite' },
}
