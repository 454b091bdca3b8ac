import { RECENT_RELEASES } from '../../helpers/releases.ts'
import { testTogether } from './together.ts'

for (const release of RECENT_RELEASES) testTogether(release)
