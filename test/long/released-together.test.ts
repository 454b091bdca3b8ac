import { OLDER_RELEASES } from '../helpers/releases.ts'
import { testTogether } from '../integration/released/together.ts'

for (const release of OLDER_RELEASES) testTogether(release)
