import { testRollingUpgrade } from '../faults/rolling-upgrade.ts'
import { RELEASES } from '../helpers/releases.ts'

for (const release of RELEASES.slice(1, -1)) testRollingUpgrade(release)
