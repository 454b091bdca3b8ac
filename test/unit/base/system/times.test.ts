import { execFileSync } from 'node:child_process'
import { lstatSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { TimeSetter } from '../../../../node/base/system/times.ts'
import { needs } from '../../../helpers/systems.ts'

describe('the times of many files', () => {
  const path = process.env['PATH']
  let directory: string
  beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'k-times-'))))
  afterEach(() => {
    process.env['PATH'] = path
    rmSync(directory, { recursive: true })
  })

  /** Sets times while a program is replaced by one that fails. @returns how often that was called */
  async function setWithout(program: string): Promise<number> {
    const calls = join(directory, 'calls')
    writeFileSync(calls, '')
    writeFileSync(join(directory, program), `#!/bin/sh\necho >>${calls}\nexit 1\n`, { mode: 0o700 })
    process.env['PATH'] = `${directory}:${path}`
    const usual = Array.from({ length: 20 }, (_, at) => `1714979289.1234567${10 + at}`)
    const times = ['-0.000000001', '-1.250000010', '1735689599.999999999', ...usual]
    const files = times.map((_, at) => Buffer.concat([Buffer.from(join(directory, `${at} \n`)), Buffer.of(0xff)]))
    const setter = new TimeSetter()
    for (const [at, file] of files.entries()) {
      if (at === 3) symlinkSync(files[0]!, file)
      else writeFileSync(file, '')
      await setter.set(file, times[at])
    }
    await setter.finish()
    const found = files.map((file) => lstatSync(file, { bigint: true }).mtimeNs)
    expect(found).to.deep.equal(times.map((time) => BigInt(time.replace('.', ''))))
    return readFileSync(calls).length
  }

  it('are set to the nanosecond without a process for each file', async function () {
    needs(this, 'Linux')
    try {
      execFileSync('python3', ['--version'])
    } catch {
      this.skip()
    }
    expect(await setWithout('touch')).to.equal(0)
  })

  it('are set to the nanosecond without Python', async function () {
    needs(this, 'Linux')
    expect(await setWithout('python3')).to.equal(1)
  })
})
