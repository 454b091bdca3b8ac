import { RECENT_RELEASES } from '../helpers/releases.ts'
import { testRollingUpgrade } from './rolling-upgrade.ts'

for (const release of RECENT_RELEASES) testRollingUpgrade(release)
