import { makeSigners } from '../../helpers/update-releases.ts'
import type { Cases } from '../scene.ts'

/** The shared nodes run inside the test, and so cannot restart. test/faults/extras/update.test.ts installs releases. */
export const CASES: Cases = {
  'update trust': {
    async args(scene) {
      scene.node = await scene.lone()
      return [`${(await makeSigners(await scene.file())).directory}/root.json`]
    },
    says: /2 of 3 keys sign a release/,
    has: 'digest',
  },
  'update apply': { args: ['bafkqaaa'], says: /E_UPDATE_(BY_HAND|UNTRUSTED)/, has: false, codes: [4] },
  'update status': { says: /as installed/, has: 'running' },
  'update rollback': { says: /no update to roll back/, has: false, codes: [4] },
}
