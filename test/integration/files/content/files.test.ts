import * as carWriter from '@ipld/car/buffer-writer'
import * as dagPb from '@ipld/dag-pb'
import { expect } from 'chai'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { execFileSync } from 'node:child_process'
import { chmod, lstat, mkdir, readdir, readFile, readlink, symlink, writeFile } from 'node:fs/promises'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { ended, startKairos } from '../../../helpers/kairos.ts'
import { eventually } from '../../../helpers/processes.ts'
import { needs } from '../../../helpers/systems.ts'

const LATIN1 = Buffer.from('men\xfc', 'latin1')
const within = (folder: string, name: Buffer): Buffer => Buffer.concat([Buffer.from(`${folder}/`), name])

async function blockOf(bytes: Uint8Array) {
  return { cid: CID.createV1(dagPb.code, await sha256.digest(bytes)), bytes }
}

function encoded(unixfs: object, links: Record<string, { cid: CID }> = {}): Buffer {
  const Links = Object.entries(links).map(([Name, { cid }]) => ({ Name, Hash: cid }))
  return Buffer.from(dagPb.encode(dagPb.prepare({ Data: new UnixFS(unixfs).marshal(), Links })))
}

describe('files that are added and written back', () => {
  let cell: RealCell
  const path = (...names: string[]): string => cell.stage.path(...names)
  const did = async (...args: string[]): Promise<string> => (await cell.stage.did('a', args)).trim()
  const start = (...args: string[]) => startKairos(['--path', path('a'), ...args])
  before(async () => void (cell = await RealCell.of(1)))
  after(() => cell.close())

  it('keep backslashes, a byte order mark and line breaks in names and link targets', async function () {
    needs(this, 'POSIX')
    const names = ['mnt-my\\x2ddisk.mount', '\uFEFFmarked', 'two\nlines', '\uFFFD']
    await mkdir(path('odd', 'ends\\'), { recursive: true })
    for (const name of names) await writeFile(path('odd', 'ends\\', name), name)
    await symlink('\uFEFF..\\x', path('odd', 'link'))
    const cid = await did('add', '-rQ', path('odd'))
    await did('get', cid, '-o', path('odd-again'))
    for (const name of names) expect(await readFile(path('odd-again', 'ends\\', name), 'utf8')).to.equal(name)
    expect(await readlink(path('odd-again', 'link'))).to.equal('\uFEFF..\\x')
    expect(await did('cat', `${cid}/ends\\/${names[0]}`)).to.equal(names[0])
  })

  it('are refused with the cause when a name or a link target is not UTF-8', async function () {
    needs(this, 'Linux')
    for (const folder of ['name', 'target']) await mkdir(path(folder))
    await writeFile(within(path('name'), LATIN1), 'x')
    await symlink(LATIN1, path('target', 'link'))
    for (const folder of ['name', 'target']) {
      const { code, stderr } = await cell.stage.kairos('a', ['add', '-r', path(folder)])
      expect(code).to.equal(3)
      expect(stderr).to.include('men\\xfc').and.include('not valid UTF-8')
    }
  })

  it('get the mode, the mtime and the bytes of the name that another program stored', async function () {
    needs(this, 'POSIX')
    const mtime = { secs: 1_500_000_000n, nsecs: 500_000_000 }
    const file = await blockOf(encoded({ type: 'file', data: Buffer.from('#!'), mode: 0o4750, mtime }))
    const link = await blockOf(encoded({ type: 'symlink', data: LATIN1, mode: 0o600, mtime }))
    const bytes = encoded({ type: 'directory', mode: 0o500, mtime: { secs: -5n } }, { 'men?': file, link })
    LATIN1.copy(bytes, bytes.indexOf('men?'))
    const root = await blockOf(bytes)
    const car = carWriter.createWriter(new ArrayBuffer(4096), { roots: [root.cid] })
    await writeFile(path('kept.car'), car.write(root).write(file).write(link).close())
    await did('get', await did('add', '-Q', '--car', path('kept.car')), '-o', path('kept'))
    const found = await Promise.all(
      [path('kept'), within(path('kept'), LATIN1), path('kept', 'link')].map((one) => lstat(one)),
    )
    await chmod(path('kept'), 0o700)
    expect(found.map(({ mtimeMs }) => mtimeMs)).to.deep.equal([-5000, 1_500_000_000_500, 1_500_000_000_500])
    expect(found.slice(0, 2).map(({ mode }) => mode & 0o7777)).to.deep.equal([0o500, 0o750])
    expect(await readlink(path('kept', 'link'), 'buffer')).to.deep.equal(LATIN1)
  })

  it('are private when they are saved without a stored mode, also as archives', async function () {
    needs(this, 'POSIX')
    await writeFile(path('secret'), 'secret', { mode: 0o600 })
    const cid = await did('add', '-Qw', path('secret'))
    await did('get', cid, '-o', path('saved'))
    await did('get', cid, '--car', '-o', path('saved.car'))
    const found = await Promise.all(
      [path('saved'), path('saved', 'secret'), path('saved.car')].map((one) => lstat(one)),
    )
    expect(found.map(({ mode }) => mode & 0o777)).to.deep.equal([0o700, 0o600, 0o600])
    expect(await did('get', cid, '-o', '-'))
      .to.include('0000600')
      .and.not.include('0000644')
  })

  it('may come through a named pipe, alone or beside a file', async function () {
    needs(this, 'POSIX')
    execFileSync('mkfifo', [path('pipe')])
    await writeFile(path('plain'), 'piped')
    const [alone] = await Promise.all([did('add', '-Q', path('pipe')), writeFile(path('pipe'), 'piped')])
    const [both] = await Promise.all([did('add', '-q', path('pipe'), path('plain')), writeFile(path('pipe'), 'piped')])
    expect(both.split('\n')).to.deep.equal([alone, alone])
  })

  it('leave nothing behind when a signal ends a get that waits for a block', async function () {
    needs(this, 'POSIX')
    const absent = await blockOf(encoded({ type: 'file', data: Buffer.from('nobody has this') }))
    const root = await blockOf(encoded({ type: 'directory' }, { absent }))
    await writeFile(
      path('part.car'),
      carWriter
        .createWriter(new ArrayBuffer(999), { roots: [root.cid] })
        .write(root)
        .close(),
    )
    const { code, stdout, stderr } = await cell.stage.kairos('a', ['add', '--car', path('part.car'), '--pin'])
    expect([code, stdout]).to.deep.equal([3, ''])
    expect(stderr).to.include('the archive is incomplete').and.include(absent.cid.toString())
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
      await mkdir(path(signal))
      const child = start('get', root.cid.toString(), '-o', path(signal, 'out'))
      const end = ended(child)
      await eventually('it has begun to write', async () => (await readdir(path(signal))).length > 0)
      child.kill(signal)
      await end
      expect(await readdir(path(signal)), signal).to.deep.equal([])
    }
  })
})
