import { spawnSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { expect } from 'chai'
import { kairosHere } from '../../../helpers/here.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { BIN, cleanEnv } from '../../../helpers/kairos.ts'
import { needs } from '../../../helpers/systems.ts'

describe('cli: input and output are never dropped silently', () => {
  it('adds up a list whose flag is given twice', async () => {
    const input = `a,b,c\n${'0.1,0.2,0.3\n'.repeat(20)}`
    const analyze = (flags) => kairosHere(`coherence analyze - --json ${flags}`.split(' '), { input })
    const once = await analyze('--phase-columns a,b,c')
    expect(once.code, once.stderr).to.equal(0)
    expect(await analyze('--phase-columns a --phase-columns b,c')).to.deep.equal(once)
  })

  it('refuses an empty list of witnesses, which an unset shell variable gives', async () => {
    const { code, stderr } = await kairosHere(['journal', 'verify', import.meta.filename, '--witness', ''])
    expect(code).to.equal(128)
    expect(stderr).to.include('--witness is empty')
  })

  it('says how to read a pipe where - is not accepted', async () => {
    expect((await kairosHere(['epoch', 'verify', '-'])).stderr).to.include('/dev/stdin')
  })

  inFull.it('reports that stdout is on a full disk', function () {
    needs(this, 'Linux')
    const full = openSync('/dev/full', 'w')
    const { status, stderr } = spawnSync(process.execPath, [BIN, 'version'], {
      env: cleanEnv(),
      stdio: ['ignore', full, 'pipe'],
    })
    closeSync(full)
    expect(status).to.equal(6)
    expect(String(stderr)).to.match(/E_IO: the output is incomplete.*no space left/)
  })
})
