import { execFileSync } from 'node:child_process'
import { chmod, mkdir, readdir, stat, symlink, utimes, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { writeTree } from '../../helpers/content/gateway.ts'
import { needs } from '../../helpers/systems.ts'

const IN_2015 = 1_430_000_000

describe('a project that is added', () => {
  let mesh: Household
  let project: string
  const add = (...flags: string[]) => mesh.did('desk', 'add', '-rQ', project, ...flags).then((text) => text.trim())
  before(async function () {
    needs(this, 'POSIX')
    mesh = await Household.open()
    await mesh.found('desk')
    const files = { 'run.sh': 'exit', empty: '', 'a.log': 'a', 'keep.log': 'k', 'docs/b.log': 'b', 'docs/c': 'c' }
    project = await writeTree(mesh.stage.path('project'), { ...files, 'node_modules/x/y': 'y' })
    await chmod(`${project}/run.sh`, 0o6755)
    await utimes(`${project}/run.sh`, IN_2015, IN_2015)
    await chmod(`${project}/docs`, 0o555)
  })
  after(async () => {
    for (const name of ['project', 'got']) await chmod(mesh.stage.path(name, 'docs'), 0o755).catch(() => undefined)
    await mesh.close()
  })

  it('lacks what the rules leave out, and the command counts that', async () => {
    await writeFile(mesh.stage.path('rules'), '\uFEFF# logs\r\n*.log\r\n')
    const rules = [
      '--ignore-rules-path',
      mesh.stage.path('rules'),
      '--ignore',
      'node_modules/',
      '--ignore',
      '!keep.log',
    ]
    const { stdout, stderr } = await mesh.kairos('desk', 'add', '-r', '--no-pin', project, ...rules)
    const paths = stdout
      .trim()
      .split('\n')
      .map((line) => line.split(' ')[2]!.replace('project', ''))
    expect(paths).to.have.members(['', '/docs', '/docs/c', '/empty', '/keep.log', '/run.sh'])
    expect(stderr).to.include('left out: 3 paths by the rules')
  })

  it('is refused with a file of rules that is missing, and with flags that do not go together', async () => {
    for (const [flags, said] of [
      [['--ignore-rules-path', mesh.stage.path('nowhere')], 'nowhere'],
      [['--preserve-mode', '--raw-leaves'], 'a raw block cannot hold a mode'],
    ] as const) {
      const { code, stderr } = await mesh.kairos('desk', 'add', '-r', project, ...flags)
      expect([code === 0, stderr.includes(said)], stderr).to.deep.equal([false, true])
    }
  })

  it('comes back with its modes and times, without set-id bits, and with a read-only directory filled', async () => {
    const cid = await add('--preserve-mode', '--preserve-mtime')
    expect(await add('--preserve-mode', '--preserve-mtime', '--only-hash')).to.equal(cid)
    expect(await mesh.did('desk', 'ls', '-l', cid)).to.include('6755  2015-04-25T22:13:20Z  run.sh')
    expect(await mesh.did('desk', 'ls', cid)).not.to.include('6755')
    expect(await mesh.did('desk', 'stat', `${cid}/run.sh`)).to.match(/mode: +6755\nmodified: +2015-04-25T22:13:20Z/)
    const got = mesh.stage.path('got')
    await mesh.did('desk', 'get', cid, '-o', got)
    const [script, docs] = await Promise.all([stat(`${got}/run.sh`), stat(`${got}/docs`)])
    expect([script.mode & 0o7777, script.mtimeMs, docs.mode & 0o7777]).to.deep.equal([0o755, 1000 * IN_2015, 0o555])
    expect(await readdir(`${got}/docs`)).to.deep.equal(['b.log', 'c'])
  })

  it('has the same CID after `get`, because its times come back to the nanosecond', async function () {
    needs(this, 'Linux')
    const [tree, back] = [mesh.stage.path('timed'), mesh.stage.path('-back')]
    await mkdir(`${tree}/sub`, { recursive: true })
    const times = { 'a b': '1714979289.123456789', 'sub/late': '1735689599.9999999', early: '-1.25000001' }
    for (const [name, time] of Object.entries(times)) execFileSync('touch', ['-d', `@${time}`, `${tree}/${name}`])
    await symlink('a b', `${tree}/link`)
    const addTree = async (path: string) => (await mesh.did('desk', 'add', '-rQ', '--preserve-mtime', path)).trim()
    const cid = await addTree(tree)
    await mesh.did('desk', 'get', cid, '-o', back)
    expect(await addTree(back)).to.equal(cid)
  })

  it('keeps the mode of a single empty file', async () => {
    await chmod(`${project}/empty`, 0o600)
    const cid = (await mesh.did('desk', 'add', '-Q', `${project}/empty`, '--preserve-mode')).trim()
    expect(await mesh.json('desk', 'stat', cid))
      .to.include({ mode: 0o600, size: 0 })
      .and.not.to.have.property('mtime')
  })

  it('has the same CID as before without these flags, whatever its modes are', async () => {
    const before = await add()
    await chmod(`${project}/a.log`, 0o600)
    expect(await add())
      .to.equal(before)
      .and.to.match(/^bafy/)
  })
})
