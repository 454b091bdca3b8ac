import { eventually } from '../../helpers/processes.ts'
import type { Case, Cases } from '../scene.ts'

/** The shared nodes do not enable faults. test/integration/extras/ops/upkeep.test.ts injects each of them. */
const REFUSED: Case = { args: ['--for', '1s'], says: /E_CHAOS_OFF|not enabled/, has: false, codes: [8] }

export const CASES: Cases = {
  'stable check': { says: /The mesh is (not )?stable/, has: 'isStable', codes: [0, 5] },
  'stable release': { args: ['two'], says: /two has no lease/, has: 'hadLease' },
  'stable verify': {
    async args(scene) {
      scene.node = await scene.lone()
      const file = await scene.file()
      await eventually('a proof', async () => (await scene.stage.kairos(scene.node, ['stable', '-o', file])).code === 0)
      return [file]
    },
    says: /said that it was stable/,
    has: 'cells',
  },
  'member release': { args: ['two'], says: /two is not in quarantine/, has: 'wasQuarantined' },
  'task ls': { says: /coherence history/, has: 'tasks' },
  'task run': { args: ['coherence-history'], says: /ran in/, has: 'durationMs' },
  rollup: { says: /no roll-up|^$/, has: false },
  'chaos delay': REFUSED,
  'chaos isolate': REFUSED,
  'chaos slow-disk': REFUSED,
  'chaos skew': REFUSED,
  'chaos mute': REFUSED,
  'chaos stop': { says: /no fault/, has: 'fault' },
}
