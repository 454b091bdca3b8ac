import { expect } from 'chai'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'
import { realDisk, type Disk } from '../../../../../node/extras/files/folders/sync/disk.ts'
import { markFolder } from '../../../../../node/extras/files/folders/sync/marker.ts'
import { Merger } from '../../../../../node/extras/files/folders/sync/merger.ts'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { needs } from '../../../../helpers/systems.ts'

type OnHint = Parameters<Disk['watch']>[1]

const CAFE = 'caf\u00E9'
const nfd = (value: unknown) => (typeof value === 'string' ? value.normalize('NFD') : value)
/** Like HFS+, it stores every name in the decomposed form. */
const HFS = Object.fromEntries(
  Object.entries(realDisk).map(([name, call]) => [
    name,
    typeof call !== 'function' || name === 'append' ? call : (...args: unknown[]) => call(...args.map(nfd)),
  ]),
) as unknown as Disk

describe('a folder on the disks of Windows and macOS', () => {
  let root: string
  let versions: MemoryVersions
  const at = (path: string) => join(root, path)
  const stored = () => Object.keys(versions.contents()).sort()
  function write(path: string, text = 'text') {
    fs.mkdirSync(dirname(at(path)), { recursive: true })
    fs.writeFileSync(at(path), text)
  }

  /** A device with one watch for its whole tree, whose reports the test gives. */
  async function device(name: string, { disk = realDisk, ignoresLitter = false, marker = '' } = {}) {
    marker ||= await markFolder(at(name))
    fs.mkdirSync(at(`${name}-state`), { recursive: true })
    const watches: [path: string, onHint: OnHint][] = []
    const watch = (path: string, onHint: OnHint) => (watches.push([path, onHint]), () => undefined)
    const merger = new Merger(
      {
        directory: at(name),
        stateDirectory: at(`${name}-state`),
        marker,
        device: name,
        store: versions.storeFor(name),
        ignoresLitter,
        readOnly: () => false,
        now: Date.now,
        clock: steadyClock(Date.now),
      },
      { ...disk, watchesTrees: true, watch },
      () => undefined,
    )
    await merger.load()
    async function settle() {
      while ((await merger.round(new AbortController().signal)) === 'again');
      expect(merger.skipped).to.deep.equal([])
    }
    const report: OnHint = (...hint) => watches.at(-1)![1](...hint)
    return { merger, marker, watches, report, settle, sync: () => (merger.scanner.hint(), settle()) }
  }

  beforeEach(() => {
    root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'k-systems-')))
    versions = new MemoryVersions()
  })
  afterEach(() => fs.rmSync(root, { recursive: true }))

  it('follows one watch of the whole tree, and is not woken by ignored paths or its own', async () => {
    write('a/.kairosignore', 'build/')
    write('a/build/out')
    write('a/x/y/old')
    const a = await device('a')
    await a.settle()
    expect(new Set(a.watches.map(([path]) => path))).to.deep.equal(new Set([at('a')]))
    for (const path of ['build/out', '.kairos-folder/new-1']) a.report(path, false)
    a.report('x/y', true)
    expect(a.merger.scanner.hasHints).to.equal(false)
    write('a/x/new/deep/file')
    fs.rmSync(at('a/x/y/old'))
    for (const path of ['x/new/deep/file', 'x/y/old']) a.report(path, false)
    await a.settle()
    expect(stored()).to.include('x/new/deep/file').and.not.include('x/y/old')
  })

  inFull.it(
    'keeps a composed name on a disk that decomposes it, through edits, restarts and its deletion',
    async () => {
      write(`a/${CAFE}/${CAFE}`, 'one')
      await (await device('a')).settle()
      const before = stored()
      const first = await device('b', { disk: HFS })
      await first.settle()
      expect(fs.readFileSync(at(`b/${nfd(CAFE)}/${nfd(CAFE)}`), 'utf8')).to.equal('one')
      const b = await device('b', { disk: HFS, marker: first.marker })
      await b.settle()
      write(`b/${nfd(CAFE)}/${nfd(CAFE)}`, 'edited')
      b.report(`${nfd(CAFE)}/${nfd(CAFE)}`, true)
      await b.settle()
      expect(stored()).to.deep.equal(before)
      expect(versions.contents()[`${CAFE}/${CAFE}`]).to.equal('edited')
      fs.rmSync(at(`b/${nfd(CAFE)}`), { recursive: true })
      b.report(`${nfd(CAFE)}`, false)
      await b.settle()
      expect(stored()).to.deep.equal([])
    },
  )

  inFull.it(
    'reports the second of two names that such a disk cannot tell apart, and deletes neither',
    async function () {
      needs(this, 'Linux')
      write(`a/${CAFE}`, 'composed')
      const a = await device('a')
      await a.settle()
      const b = await device('b', { disk: HFS })
      await b.settle()
      write(`a/${nfd(CAFE)}`, 'decomposed')
      await a.sync()
      await b.merger.round(new AbortController().signal)
      expect(await b.merger.round(new AbortController().signal)).to.equal('later')
      expect(b.merger.skipped.map(({ path }) => path)).to.deep.equal([nfd(CAFE)])
      expect(versions.contents()).to.deep.equal({ [CAFE]: 'composed', [`${nfd(CAFE)}`]: 'decomposed' })
    },
  )

  it('comes to rest when a file cannot be renamed to a name in another case, and a directory wants its place', async () => {
    const [a, b] = [new Device('a', versions), new Device('b', versions, { folds: true })]
    a.write({ NAME: 'one', old: 'two' })
    await a.sync()
    await b.sync()
    a.remove('old')
    a.write({ name: 'two', 'old/inner': 'three' })
    await a.sync()
    expect(await b.sync()).to.equal('later')
    expect(b.files).to.deep.equal({ NAME: 'one', old: 'two' })
  })

  it('sends no new litter, unless the ignore file takes a name back', async () => {
    for (const name of ['photo', 'Thumbs.db', 'desktop.ini', '~$report.docx', '.DS_Store']) write(`a/${name}`)
    const a = await device('a', { ignoresLitter: true })
    await a.settle()
    expect(stored()).to.deep.equal(['photo'])
    write('a/.kairosignore', '!desktop.ini\r\n')
    await a.sync()
    expect(stored()).to.deep.equal(['.kairosignore', 'desktop.ini', 'photo'])
  })

  it('goes on syncing the litter that an older folder has stored', async () => {
    write('old/Thumbs.db', 'one')
    await (await device('old')).settle()
    const b = await device('b', { ignoresLitter: true })
    await b.settle()
    await b.sync()
    expect(versions.contents()).to.deep.equal({ 'Thumbs.db': 'one' })
    expect(fs.readFileSync(at('b/Thumbs.db'), 'utf8')).to.equal('one')
  })

  it('removes a deleted directory in which only litter is left, and puts that into the trash', async () => {
    write('a/trip/day/photo')
    const [a, b] = [await device('a'), await device('b', { ignoresLitter: true })]
    await a.settle()
    await b.settle()
    write('b/trip/day/.DS_Store', 'view')
    await b.sync()
    fs.rmSync(at('a/trip'), { recursive: true })
    await a.sync()
    await b.sync()
    expect(fs.existsSync(at('b/trip'))).to.equal(false)
    expect(stored()).to.deep.equal([])
    const trash = at('b/.kairos-folder/trash')
    expect(fs.readdirSync(trash).map((name) => fs.readFileSync(join(trash, name), 'utf8'))).to.include('view')
  })
})
