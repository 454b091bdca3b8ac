import { expect } from 'chai'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'
import { extract } from '../../../../../node/extras/files/folders/sync/extract.ts'
import { startSync } from '../../../../../node/extras/files/folders/sync/loop.ts'
import { markFolder } from '../../../../../node/extras/files/folders/sync/marker.ts'
import { StaleContent, type FolderSync } from '../../../../../node/extras/files/folders/sync/ports.ts'
import { MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { until } from '../../../../helpers/until.ts'
import { needs } from '../../../../helpers/systems.ts'

describe('the sync loop on a real disk', function () {
  this.timeout(120_000)
  let root: string
  let versions: MemoryVersions
  let loops: FolderSync[]
  let markers: Record<string, string>
  const at = (path: string) => join(root, path)
  const read = (path: string) => fs.readFileSync(at(path), 'utf8')
  const write = (path: string, text: string, mode?: number) => {
    fs.mkdirSync(dirname(at(path)), { recursive: true })
    fs.writeFileSync(at(path), text, { mode })
  }
  const start = async (
    device: string,
    before?: (call: string) => void,
    store = versions.storeFor(device, before),
    neighbours?,
  ) => {
    const marker = (markers[device] ??= await markFolder(at(device)))
    const places = { directory: at(device), stateDirectory: at(`${device}-state`) }
    const loop = await startSync({
      ...places,
      marker,
      device,
      store,
      neighbours,
      readOnly: () => false,
      now: Date.now,
      clock: steadyClock(Date.now),
    })
    loops.push(loop)
    return loop
  }

  beforeEach(() => {
    root = fs.mkdtempSync(join(tmpdir(), 'k-sync-'))
    versions = new MemoryVersions()
    loops = []
    markers = {}
  })

  afterEach(async () => {
    for (const loop of loops) await loop.stop()
    fs.rmSync(root, { recursive: true })
  })

  inFull.it('looks for other writers while the home cell is late, and is in sync only after its answer', async () => {
    const list = '1'.repeat(64)
    versions.sharing = { list, writers: ['a', 'b'], isDirect: undefined }
    const [store, answer, sought] = [versions.storeFor('a'), Promise.withResolvers<void>(), [] as unknown[]]
    const seek = (peerIds: string[], onLan: boolean) => peerIds.length > 0 && sought.push([peerIds, onLan])
    write('a/first', 'text')
    const loop = await start('a', undefined, store, {
      self: 'a',
      newestList: () => list,
      isConnected: () => false,
      seek,
    })
    await loop.syncNow()
    const { head } = store
    store.head = (signal) => answer.promise.then(() => head(signal))
    write('a/second', 'text')
    const synced = loop.syncNow()
    await until(() => sought.length > 0)
    expect([sought[0], loop.status().state]).to.deep.equal([[['b'], false], 'syncing'])
    answer.resolve()
    expect([(await synced).state, versions.contents()]).to.deep.equal(['in sync', { first: 'text', second: 'text' }])
  })

  inFull.it('goes on syncing while the home cell hashes its copy', async () => {
    const store = versions.storeFor('a')
    const { survey } = store.copies
    store.copies.survey = async (depth, ...rest) => {
      if (depth === 'every block') {
        write('a/during', 'text')
        await until(() => versions.contents()['during'] === 'text')
      }
      return survey(depth, ...rest)
    }
    await (await start('a', undefined, store)).verify(new AbortController().signal)
    expect(versions.contents()).to.deep.equal({ during: 'text' })
  })

  inFull.it('notices files in new nested directories by itself', async () => {
    const a = await start('a')
    await until(() => a.status().state === 'in sync')
    write('a/x/y/z/f', 'one')
    await until(() => versions.contents()['x/y/z/f'] === 'one' && a.status().state === 'in sync')
    expect(a.status()).to.include({ files: 1, bytes: 3 })
  })

  inFull.it('does not fail when the key changes during an upload', async () => {
    write('a/f', 'one')
    let commits = 0
    const seen: string[] = []
    await start('a', (call) => {
      if (call === 'commit' && commits++ === 0) throw new StaleContent()
      if (call === 'head' && commits > 0) seen.push(loops[0]!.status().state)
    })
    await until(() => versions.contents().f === 'one')
    expect(seen).to.include('syncing').and.not.include('failed')
  })

  inFull.it('carries the executable bit and the time, and keeps a private file private', async function () {
    needs(this, 'POSIX')
    write('a/run', 'one', 0o755)
    write('a/key', 'one')
    write('b/key', 'one', 0o600)
    fs.utimesSync(at('a/run'), 1000, 1000)
    const [a, b] = [await start('a'), await start('b')]
    for (const loop of [a, b]) await loop.syncNow()
    write('a/key', 'two')
    for (const loop of [a, b]) await loop.syncNow()
    expect(fs.statSync(at('b/run')).mode & 0o100).to.equal(0o100)
    expect(fs.statSync(at('b/run')).mtimeMs).to.equal(1_000_000)
    expect([read('b/key'), fs.statSync(at('b/key')).mode & 0o777]).to.deep.equal(['two', 0o600])
  })

  inFull.it(
    'keeps modes, owners and groups when another device renames and edits, and delivers private entries as such',
    async function () {
      needs(this, 'POSIX')
      const modes = {
        'keys/id': 0o600,
        keys: 0o700,
        'tax/same': 0o640,
        'tax/edited': 0o660,
        'tax/empty': 0o710,
        tax: 0o2750,
        plain: 0o440,
      }
      for (const path of ['keys/id', 'tax/same', 'tax/edited', 'plain']) write(`a/${path}`, path)
      fs.mkdirSync(at('a/tax/empty'))
      const [uid, gid] = process.getuid!() === 0 ? [1234, 4321] : [process.getuid!(), process.getgroups!().at(-1)!]
      for (const [path, mode] of Object.entries(modes)) {
        fs.chownSync(at(`a/${path}`), uid, gid)
        fs.chmodSync(at(`a/${path}`), mode)
      }
      const [a, b] = [await start('a'), await start('b')]
      for (const loop of [a, b]) await loop.syncNow()
      expect(['b/keys', 'b/keys/id'].map((path) => fs.statSync(at(path)).mode & 0o777)).to.deep.equal([0o700, 0o600])
      for (const name of ['keys', 'tax']) fs.renameSync(at(`b/${name}`), at(`b/new-${name}`))
      for (const path of ['b/new-tax/edited', 'b/plain']) write(path, `${path} again`)
      for (const loop of [b, a]) await loop.syncNow()
      expect(read('a/plain')).to.equal('b/plain again')
      for (const [path, mode] of Object.entries(modes)) {
        const stats = fs.statSync(at(path === 'plain' ? 'a/plain' : `a/new-${path}`))
        expect([stats.mode & 0o7777, stats.uid, stats.gid], path).to.deep.equal([mode, uid, gid])
      }
    },
  )

  it('stores that a synced file has become private', async function () {
    needs(this, 'POSIX')
    write('a/f', 'one')
    const a = await start('a')
    await a.syncNow()
    fs.chmodSync(at('a/f'), 0o600)
    await a.syncNow()
    await extract(versions.storeFor('a'), versions.head.root, '', at('to'), new AbortController().signal)
    expect(fs.statSync(at('to/f')).mode & 0o777).to.equal(0o600)
  })

  it('opens to others neither what only a group may read, nor what a closed directory has hidden', async function () {
    needs(this, 'POSIX')
    const ofOthers = (...paths: string[]) => paths.map((path) => fs.statSync(at(path)).mode & 0o077)
    write('a/group', 'one', 0o640)
    write('a/d/old', 'two')
    const [a, b] = [await start('a'), await start('b')]
    for (const loop of [a, b]) await loop.syncNow()
    fs.chmodSync(at('a/d'), 0o700)
    write('a/d/new', 'three')
    write('a/open', 'four')
    for (const loop of [a, b]) await loop.syncNow()
    fs.mkdirSync(at('there'))
    fs.chmodSync(at('there'), 0o755)
    for (const to of ['to', 'there'])
      await extract(versions.storeFor('a'), versions.head.root, '', at(to), new AbortController().signal)
    expect(ofOthers('b/group', 'b/d/new', 'to', 'there/open', 'there/d')).to.deep.equal([0, 0, 0, 0, 0])
    expect(ofOthers('b/open')).to.deep.equal(ofOthers('a/open'))
  })

  it('reports a symbolic link, and writes nothing through it', async function () {
    needs(this, 'POSIX')
    write('a/d/f', 'one')
    await (await start('a')).syncNow()
    for (const name of ['b', 'outside']) fs.mkdirSync(at(name))
    fs.symlinkSync(at('outside'), at('b/d'))
    const b = await start('b')
    await until(() => b.status().state === 'incomplete')
    expect(b.status().skipped).to.deep.equal([
      { path: 'd', reason: 'it is a symbolic link; see "kairos folder symlinks"' },
    ])
    expect(fs.readdirSync(at('outside'))).to.deep.equal([])
  })

  if (process.platform === 'linux') {
    it('reports a name that is not valid UTF-8', async () => {
      write('a/good', 'one')
      fs.writeFileSync(Buffer.concat([Buffer.from(at('a/bad')), Buffer.of(0xff)]), 'two')
      const { skipped } = await (await start('a')).syncNow()
      expect(skipped).to.deep.equal([{ path: 'bad\uFFFD', reason: 'its name is not valid UTF-8' }])
      expect(versions.contents()).to.deep.equal({ good: 'one' })
      fs.unlinkSync(Buffer.concat([Buffer.from(at('a/bad')), Buffer.of(0xff)]))
    })
  }

  it('stays paused across a restart, and sends its changes when it is resumed', async () => {
    const first = await start('a')
    await first.pause()
    await first.stop()
    write('a/f', 'one')
    const second = await start('a')
    expect((await second.syncNow()).state).to.equal('paused')
    expect(versions.contents()).to.deep.equal({})
    await second.resume()
    await until(() => versions.contents()['f'] === 'one')
  })

  it('restores a subtree to another directory, and replaces nothing there', async () => {
    for (const path of ['d/same', 'd/other', 'd/e/new', 'beside']) write(`a/${path}`, 'one')
    await (await start('a')).syncNow()
    write('to/d/same', 'one')
    write('to/d/other', 'two')
    const restore = (path: string) =>
      extract(versions.storeFor('a'), versions.head.root, path, at('to'), new AbortController().signal)
    const result = await restore('d/')
    expect([result!.files, result!.skipped.map(({ path }) => path)]).to.deep.equal([2, ['d/other']])
    expect([read('to/d/e/new'), read('to/d/other'), fs.readdirSync(at('to'))]).to.deep.equal(['one', 'two', ['d']])
    expect(await restore('../a')).to.equal(undefined)
  })
})
