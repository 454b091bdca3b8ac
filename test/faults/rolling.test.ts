import { RELEASES } from '../helpers/releases.ts'
import { testRollingUpgrade } from './rolling-upgrade.ts'

// The long tier has the releases between these two.
for (const release of [RELEASES[0], RELEASES.at(-1)]) testRollingUpgrade(release)
