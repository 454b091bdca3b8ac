import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Script } from 'node:vm'
import { expect } from 'chai'
import { ensureKeys } from '../../../bootstrap/appliance/build.ts'
import { missingPrograms } from '../../../bootstrap/appliance/tools.ts'
import { inFull } from '../../helpers/in-full.ts'

describe('npm run build:image', () => {
  const build = (...args: string[]) =>
    spawnSync(process.execPath, ['bootstrap/appliance/main.ts', ...args], {
      encoding: 'utf8',
      env: { PATH: '/nonexistent' },
    })

  inFull.it('says what this machine lacks', () => {
    const { status, stderr } = build()
    expect(status).to.equal(1)
    expect(stderr).to.match(/lacks:\n {2}(mmdebstrap: install the package mmdebstrap|Linux on x86-64)/)
  })

  inFull.it('refuses a version that cannot name a slot', () => {
    expect(build('--version', '1.2.3+4').stderr).to.include('must look like 1.2.3')
  })

  it('packs an `appliance` command that Node can parse, which no linter checks', () => {
    const source = readFileSync('bootstrap/appliance/system/usr/bin/appliance', 'utf8')
    expect(() => new Script(source)).to.not.throw()
  })

  inFull.it('keeps its Secure Boot key private, and never replaces it', function () {
    if (process.platform !== 'linux' || missingPrograms({ openssl: 'openssl' }).length > 0) this.skip()
    const folder = mkdtempSync(join(tmpdir(), 'k-'))
    const key = join(folder, 'secure-boot.key')
    try {
      expect(ensureKeys(folder)).to.equal(true)
      const first = readFileSync(key, 'utf8')
      expect([ensureKeys(folder), statSync(key).mode & 0o777]).to.eql([false, 0o600])
      rmSync(join(folder, 'secure-boot.crt'))
      expect(() => ensureKeys(folder)).to.throw('Restore the missing file')
      expect(readFileSync(key, 'utf8')).to.equal(first)
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
})
