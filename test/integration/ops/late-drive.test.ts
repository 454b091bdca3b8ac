import { execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { chmod, cp, mkdir, readdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { startKairos } from '../../helpers/kairos.ts'
import { eventually, Stage } from '../../helpers/processes.ts'

describe('a node on drives that are mounted late', () => {
  let stage: Stage
  before(async () => (stage = await Stage.open()))
  after(() => stage.close())

  const pin = async (node: string) =>
    (
      await stage.did(node, ['add', '-Q', '-', '--pin', '--wait'], { input: randomBytes(100_000).toString('hex') })
    ).trim()
  const untilNotHeld = (node: string, cid: string) =>
    eventually('the pin counts as lost', async () => {
      const { stdout } = await stage.kairos(node, ['pin', 'status', cid, '--json'])
      return JSON.parse(stdout).pinned === 0
    })

  it('creates nothing in their place, and starts when they appear', async () => {
    const [root, data] = [stage.path('a'), stage.path('data')]
    await stage.did('a', ['init', '--profile', 'test'])
    await stage.did('a', ['config', 'set', 'storage.path', data])
    await (await stage.run('a')).stop()
    for (const path of [root, data]) await rename(path, `${path}.away`)
    const refusal = await stage.refusal('a')
    expect(refusal.code).to.equal(4)
    expect(refusal.stderr).to.include('mount it')
    expect((await stage.kairos('a', ['doctor'])).stdout).to.match(/^BAD +directory: .*\n.*mount it.*\n\nFound 1 fault/)
    const child = startKairos(['--path', root, 'run', '--wait'])
    stage.watch(child)
    let said = ''
    child.stderr.on('data', (text) => (said += text))
    for (const path of [root, data]) {
      await eventually(`it waits for ${path}`, async () => said.includes(path))
      expect(existsSync(path)).to.equal(false)
      await rename(`${path}.away`, path)
    }
    await eventually('the node runs', async () => said.includes('ready:'))
  })

  it('is named by doctor, and recover does not start without it, even if the mount point exists', async () => {
    const blocks = stage.path('blocks')
    await stage.did('b', ['init', '--profile', 'test'])
    await stage.did('b', ['config', 'set', 'content.path', blocks])
    await (await stage.run('b')).stop()
    await rename(blocks, `${blocks}.away`)
    await mkdir(blocks)
    for (const command of [['doctor'], ['recover', '--yes']]) {
      const { code, stdout, stderr } = await stage.kairos('b', command)
      expect(code).to.be.above(0)
      expect(stdout + stderr)
        .to.include(`${blocks} is missing`)
        .and.include('mount its drive')
    }
    expect(await readdir(blocks)).to.deep.equal([])
  })

  it('gets a new store on request, counts its pins as lost, and refuses the drive when it returns', async () => {
    const [blocks, drive] = [stage.path('c', 'blocks'), stage.path('drive')]
    await stage.did('c', ['init', '--profile', 'test'])
    let node = await stage.run('c')
    const before = await pin('c')
    await stage.did('c', ['backup', '-o', stage.path('backup')])
    await node.stop()
    await rename(blocks, drive)
    await mkdir(blocks)
    await chmod(blocks, 0o755)
    expect((await stage.refusal('c')).stderr).to.include('recover --new-store blocks')
    for (const command of [['restore', stage.path('backup')], ['cell', 'recover'], ['recover']])
      expect((await stage.kairos('c', [...command, '--yes'])).code, command[0]).to.equal(6)
    expect(await readdir(blocks)).to.deep.equal([])

    const plan = await stage.kairos('c', ['recover', '--new-store', 'blocks', '--dry-run'])
    expect(plan.stdout).to.match(/`kairos --path \S+ restore FILE` brings back/)
    const said = await stage.did('c', ['recover', '--new-store', 'blocks', '--yes'])
    expect(said).to.match(/first run .*restore FILE.*Start this node with `kairos .*up`, or/s)
    node = await stage.run('c')
    await untilNotHeld('c', before)
    const after = await pin('c')
    await node.stop()
    await rm(blocks, { recursive: true })
    await rename(drive, blocks)
    expect((await stage.refusal('c')).stderr).to.include('To continue with this copy')
    expect(await stage.did('c', ['recover', '--new-store', 'blocks', '--yes']))
      .to.include('Continue with the earlier copy of blocks')
      .and.not.include('Give up')
    node = await stage.run('c')
    await untilNotHeld('c', after)
    expect(await stage.did('c', ['cat', before])).to.have.length(200_000)
    await node.stop()
  })

  it('sets aside a link that leads nowhere and the store of another node, but only on request', async () => {
    await stage.did('d', ['init', '--profile', 'test'])
    await (await stage.run('d')).stop()
    for (const name of ['db', 'memory']) await rm(stage.path('d', name), { recursive: true })
    await cp(stage.path('b', 'db'), stage.path('d', 'db'), { recursive: true })
    await symlink(stage.path('nowhere'), stage.path('d', 'memory'))
    expect((await stage.refusal('d')).stderr).to.match(/store db of the node 12D3.*leads nowhere/s)
    expect((await stage.kairos('d', ['recover', '--new-store', 'db', '--yes'])).code).to.equal(6)
    expect(await stage.did('d', ['recover', '--new-store', 'db', 'memory', '--yes'])).to.match(/db.old-1.*memory.old-1/)
    await (await stage.run('d')).stop()
  })

  it('does not use the copy that was left beneath a mount point, and begins no restore that it cannot finish', async function () {
    const [cell, drive] = [stage.path('e', 'cell'), stage.path('cell-drive')]
    await stage.did('e', ['init', '--profile', 'test'])
    await (await stage.run('e')).stop()
    await cp(cell, drive, { recursive: true })
    if (spawnSync('mount', ['--bind', drive, cell]).status !== 0) this.skip()
    try {
      const node = await stage.run('e')
      await stage.did('e', ['backup', '-o', stage.path('e.backup')])
      await node.stop()
      const { stderr } = await stage.kairos('e', ['restore', stage.path('e.backup'), '--yes'])
      expect(stderr).to.include('is a mount point')
      await (await stage.run('e')).stop()
    } finally {
      execFileSync('umount', ['-l', cell])
    }
    expect((await stage.refusal('e')).stderr).to.include('earlier copy')
    await rm(cell, { recursive: true })
    expect((await stage.refusal('e')).stderr).to.include(`${cell} is missing`)
    await symlink(drive, cell)
    await stage.did('e', ['restore', stage.path('e.backup'), '--yes'])
    await (await stage.run('e')).stop()
  })

  it('says how to take over a mounted drive that holds the store of another node', async function () {
    const [blocks, drive] = [stage.path('f', 'blocks'), stage.path('used-drive')]
    await stage.did('f', ['init', '--profile', 'test'])
    for (const path of [blocks, drive]) await mkdir(path)
    await writeFile(`${drive}/OWNER`, JSON.stringify({ node: 'other', store: 'blocks', edition: 0 }))
    if (spawnSync('mount', ['--bind', drive, blocks]).status !== 0) this.skip()
    try {
      const advice = 'move the other node’s files off it'
      expect((await stage.refusal('f')).stderr).to.include(advice)
      expect((await stage.kairos('f', ['recover', '--new-store', 'blocks', '--yes'])).stderr).to.include(advice)
      await rm(`${drive}/OWNER`)
      await (await stage.run('f')).stop()
    } finally {
      execFileSync('umount', ['-l', blocks])
    }
  })

  it('makes no new key for a node whose key lies elsewhere', async () => {
    await rename(stage.path('d', 'node.key'), stage.path('safe.key'))
    expect((await stage.kairos('d', ['init', '--founder'])).stderr).to.include('has lost its key')
    expect(existsSync(stage.path('d', 'node.key'))).to.equal(false)
  })
})
