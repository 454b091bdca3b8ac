import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { copyFile, lstat, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inFull } from '../../helpers/in-full.ts'
import { needs } from '../../helpers/systems.ts'

const LINK_BIN = join(import.meta.dirname, '../../../bootstrap/build/link-bin.js')

describe('the command of a checkout', () => {
  let root: string
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-bin-'))
    for (const folder of ['bootstrap/build', 'node', 'node_modules'])
      await mkdir(join(root, folder), { recursive: true })
    await copyFile(LINK_BIN, join(root, 'bootstrap/build', 'link-bin.mjs'))
    await writeFile(join(root, 'node', 'bin.js'), 'console.log(process.argv[2])')
  })
  afterEach(() => rm(root, { recursive: true }))

  const prepare = (platform: string) => {
    const script = `Object.defineProperty(process, 'platform', { value: '${platform}' }); import('./bootstrap/build/link-bin.mjs')`
    execFileSync(process.execPath, ['-e', script], { cwd: root })
    return join(root, 'node_modules', '.bin', 'kairos')
  }

  inFull.it('is a link, and two small programs on Windows, where links need rights', async function () {
    needs(this, 'POSIX')
    const command = prepare('linux')
    expect((await lstat(command)).isSymbolicLink()).to.equal(true)
    prepare('win32')
    expect((await lstat(command)).isSymbolicLink()).to.equal(false)
    expect(execFileSync('sh', [command, 'a b']).toString()).to.equal('a b\n')
    expect(await readFile(`${command}.cmd`, 'utf8')).to.equal('@node "%~dp0\\..\\..\\node\\bin.js" %*\r\n')
  })
})
