import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'clock status': { says: /, trusted/, has: 'jumpMs' },
  'clock trust': { says: /already trusted/, has: 'done' },
  'clock reset': { says: /Nothing has/, has: 'done' },
}
