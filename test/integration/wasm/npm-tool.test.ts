import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { needs } from '../../helpers/systems.ts'

const MODULE = new URL('../../../wasm/build/npm-tool.ts', import.meta.url).href

describe('a tool that is installed on its first use', () => {
  let root: string
  let integrity: string
  const at = (...names: string[]) => join(root, ...names)

  beforeEach(function () {
    root = mkdtempSync(join(tmpdir(), 'kairos-tool-'))
    needs(this, 'POSIX')
    for (const name of ['package', 'pins']) mkdirSync(at(name))
    writeFileSync(at('package/package.json'), JSON.stringify({ name: 'tool', version: '1.0.0' }))
    spawnSync('tar', ['-czf', 'tool.tgz', 'package'], { cwd: root })
    integrity = `sha512-${hash('sha512', readFileSync(at('tool.tgz')), 'base64')}`
  })
  afterEach(() => rmSync(root, { recursive: true }))

  function install(pinned: string) {
    const resolved = `file:${at('tool.tgz')}`
    const manifest = { dependencies: { tool: resolved } }
    const packages = { '': manifest, 'node_modules/tool': { version: '1.0.0', resolved, integrity: pinned } }
    writeFileSync(at('pins/package.json'), JSON.stringify(manifest))
    writeFileSync(at('pins/package-lock.json'), JSON.stringify({ lockfileVersion: 3, packages }))
    const script = `console.log(await (await import('${MODULE}')).installTool(process.argv[1]))`
    const env = { ...process.env, XDG_CACHE_HOME: at('cache'), npm_config_cache: at('npm'), npm_config_offline: 'true' }
    return spawnSync(process.execPath, ['--input-type=module', '-e', script, at('pins')], { env, encoding: 'utf8' })
  }

  it('says so, and is kept for later uses', () => {
    const first = install(integrity)
    expect(first.stderr).to.include('its first use')
    expect(readdirSync(join(first.stdout.trim(), 'node_modules'))).to.include('tool')
    rmSync(at('tool.tgz'))
    expect(install(integrity)).to.include({ status: 0, stdout: first.stdout, stderr: '' })
  })

  it('is refused when its bytes are not the pinned ones, and leaves nothing behind', () => {
    const { status, stderr } = install(`sha512-${hash('sha512', 'other bytes', 'base64')}`)
    expect(status).to.equal(1)
    expect(stderr).to.include('package-lock.json pins it').and.include('EINTEGRITY')
    expect(readdirSync(at('cache/kairos/tests'))).to.deep.equal([])
  })
})
