import { testRollingUpgrade } from '../faults/rolling-upgrade.ts'
import { OLDER_RELEASES } from '../helpers/releases.ts'

for (const release of OLDER_RELEASES) testRollingUpgrade(release)
