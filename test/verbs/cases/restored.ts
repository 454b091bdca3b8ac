import type { Cases } from '../scene.ts'

/** test/simulated/withdrawn.test.ts restores a cell, which then has something to confirm. */
export const CASES: Cases = {
  'share confirm': { says: /Nothing is unconfirmed/, has: 'confirmed' },
}
