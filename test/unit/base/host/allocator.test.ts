import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { ALLOCATOR_ENV } from '../../../../node/base/host/allocator.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { ROOT } from '../../../helpers/kairos.ts'

describe('the settings of the allocator', () => {
  it('are those of the systemd unit and of the image', () => {
    for (const file of ['bootstrap/systemd/kairos.service', 'bootstrap/Dockerfile'])
      expect(readFileSync(join(ROOT, file), 'utf8')).to.contain(`GLIBC_TUNABLES=${ALLOCATOR_ENV.GLIBC_TUNABLES}`)
  })

  inFull.it("reach no program that a node starts, unless they are the operator's own", () => {
    const program = `
      import { forgetAllocatorSettings } from '${new URL('../../../../node/base/host/allocator.ts', import.meta.url)}'
      forgetAllocatorSettings()
      console.log(process.env.GLIBC_TUNABLES)`
    const left = (env) => String(execFileSync(process.execPath, ['--input-type=module', '-e', program], { env })).trim()
    expect(left(ALLOCATOR_ENV)).to.equal('undefined')
    expect(left({ GLIBC_TUNABLES: 'glibc.malloc.arena_max=2' })).to.equal('glibc.malloc.arena_max=2')
  })
})
