import { expect } from 'chai'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findWithLsof, findWriters } from '../../../../../node/base/system/open-files.ts'
import { liveDataWarnings } from '../../../../../node/extras/files/folders/device/live-data.ts'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { needs } from '../../../../helpers/systems.ts'

describe('the search for files that are open for writing', () => {
  let root: string
  let paths: string[]
  let descriptors: number[] = []

  before(function () {
    needs(this, 'Linux')
    root = fs.mkdtempSync(join(tmpdir(), 'k-open-'))
    fs.mkdirSync(join(root, 'other'))
    paths = ['odd \n name', 'appended', 'read', 'other/appended'].map((name) => join(root, name))
    for (const path of paths) fs.writeFileSync(path, 'text')
    descriptors = ['r+', 'a', 'r'].map((flags, at) => fs.openSync(paths[at]!, flags))
  })
  after(() => {
    for (const descriptor of descriptors) fs.closeSync(descriptor)
    if (root) fs.rmSync(root, { recursive: true })
  })

  it('tells a writer from a reader, and a file from another of the same name', async () => {
    expect([...(await findWriters([...paths, join(root, 'absent')])).keys()]).to.have.members(paths.slice(0, 2))
  })

  it('finds a program that has closed a file and writes through a shared memory map', async function () {
    if (!fs.existsSync('/usr/bin/python3')) this.skip()
    const mapped = ['shared', 'private'].map((name) => join(root, name))
    for (const path of mapped) fs.writeFileSync(path, 'text')
    // Python's own mmap module would keep a descriptor.
    const program = `import ctypes, os, sys
for path, flags in zip(sys.argv[1:], [1, 2]):
    descriptor = os.open(path, os.O_RDWR)
    ctypes.CDLL(None).mmap(None, ctypes.c_size_t(4), 3, flags, descriptor, ctypes.c_long(0))
    os.close(descriptor)
print(flush=True)
sys.stdin.read()`
    const child = spawn('/usr/bin/python3', ['-c', program, ...mapped])
    await once(child.stdout, 'data')
    const found = await findWriters(mapped).finally(() => child.stdin.end())
    expect([...found]).to.deep.equal([[mapped[0], 'python3']])
  })

  inFull.it('finds the same files with lsof', async function () {
    if (!fs.existsSync('/usr/bin/lsof')) this.skip()
    const found = await findWithLsof([...paths, join(root, 'absent')], '/usr/bin/lsof')
    expect([...found.keys()]).to.have.members(paths.slice(0, 2))
  })
})

describe('a synced file that a program has open for writing', () => {
  let versions: MemoryVersions
  let a: Device
  let b: Device
  let open: string[]
  const syncAll = async () => {
    for (const device of [a, b, a]) await device.sync()
  }

  beforeEach(async () => {
    versions = new MemoryVersions()
    ;[a, b, open] = [new Device('a', versions), new Device('b', versions), []]
    const writers = async (places: string[]) =>
      new Map(places.filter((place) => open.some((name) => place.endsWith(name))).map((place) => [place, 'writer']))
    Object.assign(b.disk, { writers })
    a.write({ 'd/ledger': 'one', other: 'two' })
    await syncAll()
    open = ['ledger']
  })

  it('is replaced only after it was closed, and holds up no other change', async () => {
    a.write({ 'd/ledger': 'theirs', other: 'three' })
    await syncAll()
    expect(b.files).to.include({ 'd/ledger': 'one', other: 'three' })
    expect(b.merger!.skipped[0]!.reason).to.contain('writer has ledger open')
    open = []
    await syncAll()
    expect(b.files).to.deep.equal({ d: '/', 'd/ledger': 'theirs', other: 'three' })
  })

  it('keeps its name if the program has written to it meanwhile', async () => {
    a.write({ 'd/ledger': 'theirs' })
    await syncAll()
    b.write({ 'd/ledger': 'ours' })
    await syncAll()
    open = []
    await syncAll()
    expect(a.files).to.deep.equal(b.files).and.include({ 'd/ledger': 'ours' })
    expect(Object.values(a.files)).to.have.members(['/', 'ours', 'theirs', 'two'])
  })

  it('stays while its directory is deleted or renamed elsewhere, and what is written then is synced', async () => {
    a.disk.move('/f/d', '/f/e')
    await syncAll()
    b.write({ 'd/ledger': 'ours' })
    await syncAll()
    for (const { files } of [a, b]) expect(files).to.include({ 'd/ledger': 'ours', 'e/ledger': 'one' })
  })

  it('gets no journal from another device', async () => {
    a.write({ 'd/ledger-wal': 'foreign' })
    await syncAll()
    expect(b.files).to.not.have.property('d/ledger-wal')
  })
})

describe('the warnings about databases and repositories', () => {
  const warningsFor = async (files: Record<string, string>) => {
    const device = new Device('a', new MemoryVersions())
    device.write(files)
    await device.sync()
    const read = async (path: string, size: number) => Buffer.from(files[path]!.slice(0, size))
    return liveDataWarnings({ contents: { read }, sync: { known: () => device.merger!.folder.local } })
  }

  it('name what is synced', async () => {
    const files = { 'app/.git/HEAD': '', 'a.db': 'SQLite format 3\0…', b: '', 'b-wal': '', 'pg/PG_VERSION': '17' }
    const [databases, repositories] = await warningsFor(files)
    expect(databases).to.match(/^a\.db, b, pg are databases\..*one device at a time/)
    expect(repositories).to.match(/^app\/\.git is a repository\./)
  })

  it('leave out what is ignored, and what only has a similar name', async () => {
    const files = { '.kairosignore': '.git\n', '.git/HEAD': '', 'words.db': 'text', work: '', 'work-journal': 'text' }
    expect(await warningsFor(files)).to.deep.equal([])
  })
})
