import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { testUpdate } from '../../faults/extras/update-released.ts'
import { ROOT } from '../../helpers/kairos.ts'

// The real build takes minutes. It rewrites `dist`, so no other file of this tier may make one.
testUpdate(async (keys) => {
  const out = `${keys}-release`
  for (const args of [['root'], ['--out', out]])
    await promisify(execFile)('npm', ['run', 'release', '--', ...args, '--keys', keys], { cwd: ROOT })
  return out
})
