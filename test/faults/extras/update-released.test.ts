import { version } from '../../../node/base/host/version.ts'
import { makeRelease, makeSigners } from '../../helpers/update-releases.ts'
import { testUpdate } from './update-released.ts'

testUpdate(async (keys) => makeRelease(await makeSigners(keys), version().version))
