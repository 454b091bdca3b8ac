import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, readdir, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { makeLasting, pruneSpares } from '../../../../node/base/system/services/lasting-program.ts'
import { needs } from '../../../helpers/systems.ts'

const NODE = `#!/bin/sh\nexec '${process.execPath}' "$@"\n`
const BIN = 'node_modules/kairos-mesh/node/bin.js'

describe('the program that a service names', () => {
  let home: string
  const at = (path: string): string => join(home, path)
  async function put(path: string, text: string): Promise<string> {
    await mkdir(dirname(at(path)), { recursive: true })
    await writeFile(at(path), text, { mode: 0o755 })
    return at(path)
  }
  const lasting = (...program: string[]) => makeLasting(program, at('spares'), { XDG_RUNTIME_DIR: at('run') })
  const run = ([node, bin]: string[]): string => execFileSync(node!, [bin!], { encoding: 'utf8' }).trim()

  before(function () {
    needs(this, 'POSIX')
  })
  beforeEach(async () => (home = await realpath(await mkdtemp(join(tmpdir(), 'kairos-lasting-')))))
  afterEach(() => rm(home, { recursive: true }))

  it('is the installed one, and not a link of the shell', async () => {
    const installed = [await put('usr/bin/node', NODE), await put(`usr/lib/${BIN}`, '')]
    await symlink(at('usr'), at('run'))
    expect(await lasting(at('run/bin/node'), at(`run/lib/${BIN}`))).to.deep.equal(installed)
  })

  it('follows the upgrades of Homebrew', async () => {
    const node = await put('Cellar/node@24/24.1.0_1/bin/node', NODE)
    await mkdir(at('opt'))
    await symlink(dirname(dirname(node)), at('opt/node@24'))
    expect((await lasting(node, await put(`lib/${BIN}`, '')))[0]).to.equal(at('opt/node@24/bin/node'))
  })

  for (const [what, place] of [
    ['its version of Node', 'nvm/v24.1.0'],
    ['the cache of npx', 'npm/_npx/abc'],
  ] as const)
    it(`takes up a new release, and still starts when ${what} is removed`, async () => {
      const bin = await put(`${place}/${BIN}`, 'console.log("first")')
      const program = await lasting(await put(`${place}/node`, NODE), bin)
      await rm(bin)
      await put(`${place}/${BIN}`, 'console.log(process.argv[1])')
      expect(run(program)).to.equal(bin)
      await rm(at(place), { recursive: true })
      await pruneSpares(program, at('spares'))
      expect(run(program)).to.equal('first')
      await pruneSpares([], at('spares'))
      expect(await readdir(at('spares'))).to.deep.equal([])
    })
})
