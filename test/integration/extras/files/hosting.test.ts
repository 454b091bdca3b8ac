import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { cp, mkdir, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { FolderStatus } from '../../../../node/extras/files/folders/device/routes.ts'
import type { HostingDocument } from '../../../../node/extras/files/hosting/schemas.ts'
import type { PinStatusDocument } from '../../../../node/files/pins/schemas.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually } from '../../../helpers/processes.ts'
import { handedIn, pinsOfReadings, pushLines, someReadings } from '../../../helpers/sensing/kept-readings.ts'

const MIB = 1_048_576
const SETTINGS = { KAIROS_SIGNAL_SOURCE: 'none', KAIROS_PINS_AUDIT_PERIOD_S: '6' }

/** Changes one byte wherever a file below the directory has these bytes. @returns how many it changed */
async function alter(directory: string, bytes: Uint8Array): Promise<number> {
  let altered = 0
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name)
    const at = (await readFile(path).catch(() => Buffer.alloc(0))).indexOf(bytes)
    if (at < 0) continue
    const file = await open(path, 'r+')
    await file.write(Uint8Array.of(bytes[0]! ^ 1), 0, 1, at)
    await file.close()
    altered++
  }
  return altered
}

describe('copies at another operator, while the chain is halted', () => {
  let mesh: Operators
  const did = async (node: string, ...args: string[]): Promise<string> => (await mesh.stage.did(node, args)).trim()
  const json = async <T>(node: string, ...args: string[]) => JSON.parse(await did(node, ...args, '--json')) as T
  const refused = async (node: string, ...args: string[]): Promise<string> => {
    const { code, stderr } = await mesh.stage.kairos(node, args)
    expect(code).not.to.equal(0)
    return stderr
  }
  const added = async (bytes: Uint8Array, node = 'alpha'): Promise<string> => {
    await writeFile(mesh.stage.path('file'), bytes)
    return did(node, 'add', '--no-pin', '-Q', mesh.stage.path('file'))
  }
  const copyOf = async (cid: string) => (await json<PinStatusDocument>('alpha', 'pin', 'status', cid)).hosts?.[0]
  const usedBytes = async () => (await json<HostingDocument>('beta', 'host', 'ls')).guests[0]!.usedBytes
  const isAtHost = async (cid: string) => (await did('beta', 'pin', 'ls', '--features', '-q')).includes(cid)
  const content = randomBytes(2 * MIB)
  let first: string
  let longer: string

  before(async () => {
    mesh = await Operators.open()
    // Gamma never runs, so the chain has no quorum.
    await mesh.found(['alpha', 'beta', 'gamma'], 300)
    for (const name of ['alpha', 'beta']) await mesh.run(name, SETTINGS)
    await eventually('alpha has met beta', async () => /beta/.test(await did('alpha', 'peers')))
    first = await added(content)
  })
  after(() => mesh.close())

  it('are refused until the host allows the cell', async () => {
    expect(await refused('alpha', 'pin', 'add', first, '--with', 'beta')).to.include('host allow alpha')
    expect(await refused('alpha', 'pin', 'add', first, '--with', 'delta')).to.include('the other cells are beta, gamma')
    expect(await refused('beta', 'host', 'allow', 'beta', '--space', '1MiB')).to.include('beta is this cell')
    expect(await copyOf(first)).to.equal(undefined)
  })

  it('are held, audited and spared by gc, and shared blocks count once', async () => {
    await did('beta', 'host', 'allow', 'alpha', '--space', '3MiB')
    expect(await did('alpha', 'pin', 'add', first, '--with', 'beta', '--wait')).to.match(/at beta: held, proven/)
    longer = await added(Buffer.concat([content, randomBytes(1000)]))
    await did('alpha', 'pin', 'add', longer, '--with', 'beta', '--wait')
    expect(await usedBytes()).to.equal(2 * MIB + 1000 + 2 * 256)
    await did('beta', 'repo', 'gc')
    await did('beta', 'pin', 'verify', first)
    expect(await did('beta', 'pin', 'ls', first)).to.include('the tenant alpha')
    expect(await did('alpha', 'host', 'ls')).to.match(/beta .* 2 of 2/)
    expect(await mesh.metrics('beta')).to.include('kairos_hosting_allowance_bytes{guest="alpha"} 3145728')
  })

  it('stop at the allowance, and go on when it is raised', async () => {
    const [before, large] = [await usedBytes(), await added(randomBytes(2 * MIB))]
    expect(await refused('alpha', 'pin', 'add', large, '--with', 'beta', '--wait')).to.include('E_HOST_FULL')
    expect([await usedBytes(), await isAtHost(large), await isAtHost(first)]).to.deep.equal([before, false, true])
    expect((await mesh.stage.kairos('alpha', ['doctor', '--all'])).stdout).to.match(/hosted copies.*beta has/)
    await did('beta', 'host', 'allow', 'alpha', '--space', '8MiB')
    await eventually('the copy is made', async () => (await copyOf(large))?.state === 'held')
  })

  it('name a host that drops a copy, and send the copy again', async () => {
    await did('beta', 'pin', 'rm', first, '--all-claims')
    const copy = await eventually('the copy is back', async () => {
      const found = await copyOf(first)
      return found?.fault && found.state === 'held' ? found : undefined
    })
    expect(copy.fault!.message).to.include('beta')
    expect((await mesh.stage.kairos('alpha', ['doctor', '--all'])).stdout).to.match(/hosted copies.*beta/)
  })

  it('name a host whose disk has altered a block, until and after it is repaired', async () => {
    const bytes = randomBytes(600_000)
    const cid = await added(bytes)
    await did('alpha', 'pin', 'add', cid, '--with', 'beta', '--wait')
    expect(await alter(mesh.stage.path('beta', 'blocks'), bytes)).to.equal(1)
    await eventually('an audit fails', async () =>
      /beta (failed an audit|no longer held)/.test((await copyOf(cid))!.fault?.message ?? ''),
    )
    await eventually('the copy is repaired', async () => (await copyOf(cid))!.state === 'held')
    await did('beta', 'pin', 'verify', cid)
  })

  it('name a host that has gone back to an older version of a folder, and bring it up to date', async () => {
    const [photos, beta, saved] = ['photos', 'beta', 'saved'].map((name) => mesh.stage.path(name))
    const hostOfFolder = async () => {
      const { stdout } = await mesh.stage.kairos('alpha', ['folder', 'status', 'photos', '--wait', '--json'])
      const { version, copies } = JSON.parse(stdout) as FolderStatus
      return copies?.hosts[0]?.version === version && copies.hosts[0].state === 'held'
    }
    const restartHost = async (meanwhile: () => Promise<void>): Promise<void> => {
      await mesh.end('beta')
      await meanwhile()
      await mesh.run('beta', SETTINGS)
      await eventually(
        'beta answers',
        async () => (await json<HostingDocument>('alpha', 'host', 'ls')).hosts[0]!.usedBytes,
      )
    }
    const save = async (text: string): Promise<void> => {
      await writeFile(join(photos, 'note'), text)
      await eventually('the host has the newest version', hostOfFolder)
    }
    await mkdir(photos)
    await writeFile(mesh.stage.path('key'), await did('alpha', 'folder', 'add', photos, '--with', 'beta'))
    await save('first')
    await restartHost(() => cp(beta, saved, { recursive: true }))
    await save('second')
    await restartHost(() => rm(beta, { recursive: true }).then(() => rename(saved, beta)))
    await save('the third')
    // A status leaves the hosts out if the home cell takes long to answer.
    await eventually('the status names the host', async () => {
      const { stdout } = await mesh.stage.kairos('alpha', ['folder', 'status', 'photos'])
      return stdout.includes('beta went back to an older version')
    })
    await did('beta', 'folder', 'recover', mesh.stage.path('recovered'), '--key', mesh.stage.path('key'))
    expect(await readFile(mesh.stage.path('recovered', 'note'), 'utf8')).to.equal('the third')
  })

  it('are sent again to a host that was restored from an earlier backup', async () => {
    const backup = mesh.stage.path('backup')
    await did('beta', 'backup', '-o', backup, '--no-content')
    const [before, cid] = [await usedBytes(), await added(randomBytes(1000))]
    await did('alpha', 'pin', 'add', cid, '--with', 'beta', '--wait')
    await mesh.end('beta')
    await did('beta', 'restore', backup, '--yes')
    await mesh.run('beta', SETTINGS)
    await did('beta', 'share', 'confirm')
    await eventually('the copy is back', async () => {
      const { fault, state } = (await copyOf(cid))!
      return fault !== null && state === 'held'
    })
    expect([await isAtHost(cid), await usedBytes()]).to.deep.equal([true, before + 1000])
  })

  it('need a right of their own', async () => {
    const token = await did('alpha', 'token', 'create', 'app', '--allow', 'pin.write', '-q')
    expect(await refused('alpha', 'pin', 'add', first, '--without', 'beta', '--token', token)).to.include('pin.host')
  })

  it('end after the retention time, and a new leader frees only the blocks that no other pin has', async () => {
    await mesh.join('beta-2', 'beta', 'full')
    await mesh.run('beta-2', SETTINGS)
    await eventually(
      'beta-2 leads',
      async () => (await mesh.stage.kairos('beta', ['cell', 'transfer', 'beta-2'])).code === 0,
    )
    const before = await usedBytes()
    await did('beta', 'host', 'allow', 'alpha', '--space', '8MiB', '--retain', '1s')
    await did('alpha', 'pin', 'rm', longer)
    await eventually('the space is free', async () => (await usedBytes()) === before - 1000 - 256)
    expect([await isAtHost(longer), await isAtHost(first)]).to.deep.equal([false, true])
  })

  it('can be asked for on a light node, and follow `pin update`', async () => {
    await mesh.join('laptop', 'alpha', 'light')
    await mesh.run('laptop', SETTINGS)
    await eventually('the laptop has met alpha', async () => /alpha/.test(await did('laptop', 'peers')))
    const [one, two] = [await added(randomBytes(10)), await added(randomBytes(10))]
    expect(await did('laptop', 'pin', 'add', one, '--with', 'beta', '--wait')).to.include('at beta: held')
    await did('laptop', 'pin', 'update', one, two)
    await eventually('the new version is held', async () => (await copyOf(two))?.state === 'held')
    await did('laptop', 'pin', 'add', two, '--without', 'beta')
    expect(await copyOf(two)).to.equal(undefined)
  })

  it('are made of the readings that a light node keeps, and end with them', async () => {
    const add = ['signal', 'add', 'heat', '--push', '--level', '--keep', '1d', '--with']
    expect(await refused('laptop', ...add, 'nowhere')).to.include('the mesh has no cell nowhere')
    await did('laptop', ...add, 'beta')
    await pushLines(mesh.stage, 'laptop', 'heat', someReadings(Date.UTC(2020, 0), 10))
    await did('laptop', 'signal', 'rm', 'heat')
    await handedIn(mesh.stage, 'laptop')
    const cids = (await pinsOfReadings(mesh.stage, 'alpha', 'heat/laptop')).map(({ cid }) => cid)
    expect(cids).to.have.length(5)
    for (const cid of cids) await eventually('the block is held', async () => (await copyOf(cid))?.state === 'held')
    const segment = async () => (await pinsOfReadings(mesh.stage, 'alpha', 'heat/laptop.parquet'))[0]!.cid
    const erased = await segment()
    expect(await did('alpha', 'signal', 'erase', 'heat', '--to', '2020-01-01T00:00:05Z', '--yes')).to.match(
      /^erased 5 readings[^]*Copies are at beta/,
    )
    const rest = await segment()
    await eventually('the host has only the rest', async () => (await isAtHost(rest)) && !(await isAtHost(erased)))
    cids.push(rest)
    await did('alpha', 'signal', 'forget', 'heat', 'laptop')
    for (const cid of cids) await eventually('the block is released', async () => !(await isAtHost(cid)))
  })

  it('outlast `host rm` for the retention time, which the tenant is told', async () => {
    await did('beta', 'host', 'allow', 'alpha', '--space', '8MiB', '--retain', '30d')
    await did('beta', 'host', 'rm', 'alpha')
    await eventually('alpha is told', async () => /any more/.test((await copyOf(first))!.message))
    expect(await isAtHost(first)).to.equal(true)
    await did('beta', 'host', 'rm', 'alpha', '--now')
    expect(await isAtHost(first)).to.equal(false)
    expect((await json<HostingDocument>('beta', 'host', 'ls')).guests).to.deep.equal([])
  })
})
