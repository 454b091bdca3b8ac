import { expect } from 'chai'
import { BusyFiles } from '../../../../../node/extras/files/folders/sync/busy-files.ts'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { diskError } from '../../../../helpers/storage/memory-disk.ts'

const { signal } = new AbortController()
const skippedBy = ({ merger }: Device) => merger!.skipped.map(({ path }) => path)
const select = (device: Device, ...only: string[]) => device.merger!.select(only, async () => void (device.only = only))
const link = ({ disk }: Device, path: string, target: string) => disk.symlink(Buffer.from(target), `/f/${path}`)
const kindAt = ({ disk }: Device, path: string) => disk.find(`/f/${path}`)?.kind

describe('a folder in everyday use', () => {
  let versions: MemoryVersions
  let a: Device
  let b: Device
  const syncAll = async () => {
    for (const device of [a, b, a, b]) await device.sync()
  }
  const start = async (files: Record<string, string>) => {
    versions = new MemoryVersions()
    ;[a, b] = [new Device('a', versions), new Device('b', versions)]
    a.write(files)
    for (const { disk } of [a, b]) disk.now += 5000
    await syncAll()
  }

  describe('a deleted directory', () => {
    beforeEach(() => start({ '.kairosignore': '*.o', 'p/src/a.c': 'code', 'p/src/a.o': 'built' }))

    it('stays deleted beside an ignored file, also after a restart, and goes with that file', async () => {
      b.remove('p')
      await syncAll()
      a.kill()
      await syncAll()
      expect([b.files, skippedBy(a)]).to.eql([{ '.kairosignore': '*.o' }, []])
      expect(a.files).to.have.keys('.kairosignore', 'p', 'p/src', 'p/src/a.o')
      a.remove('p/src/a.o')
      await syncAll()
      expect(a.files).to.eql(b.files).and.have.keys('.kairosignore')
    })

    it('stays deleted beside a skipped link, and returns with a new file', async () => {
      await link(a, 'p/link', 'src')
      b.remove('p')
      await syncAll()
      expect(b.files).to.have.keys('.kairosignore')
      a.write({ 'p/src/b.c': 'more' })
      await syncAll()
      expect(b.files).to.have.keys('.kairosignore', 'p', 'p/src', 'p/src/b.c')
    })

    it('does not turn the file that has replaced it into a conflict copy', async () => {
      b.remove('p')
      b.write({ p: 'file' })
      await syncAll()
      expect([b.files, skippedBy(a)]).to.eql([{ '.kairosignore': '*.o', p: 'file' }, ['p']])
      a.remove('p')
      await syncAll()
      expect(a.files).to.eql(b.files)
    })

    it('does not return for a stored file that is ignored by now', async () => {
      a.write({ '.kairosignore': '*.c' })
      await syncAll()
      b.remove('p')
      await syncAll()
      expect(b.files).to.have.keys('.kairosignore')
      expect(versions.contents()).to.include({ 'p/src/a.c': 'code' })
    })
  })

  describe('a file that was not synced for a while', () => {
    const FILES = { 'd/mine': 'one', 'd/theirs': 'two', 'd/both': 'three', top: 'top' }
    const edit = () => {
      a.write({ 'd/mine': 'mine', 'd/both': 'ours' })
      b.write({ 'd/theirs': 'theirs', 'd/both': 'not ours' })
    }
    const expectOneConflict = () => {
      expect(a.files).to.eql(b.files).and.include({ 'd/mine': 'mine', 'd/theirs': 'theirs' })
      expect([...a.merger!.folder.conflicts].map((path) => path.split('.')[0])).to.eql(['d/both'])
    }
    beforeEach(() => start(FILES))

    it('is a conflict only if both sides changed it while it was left out', async () => {
      await select(a, 'top')
      edit()
      await syncAll()
      await select(a)
      await syncAll()
      expectOneConflict()
    })

    it('is a conflict only if both sides changed it while it was ignored, also after a restart', async () => {
      a.write({ '.kairosignore': 'd/' })
      await syncAll()
      edit()
      await syncAll()
      a.kill()
      a.write({ '.kairosignore': '' })
      await syncAll()
      expectOneConflict()
      expect(a.merger!.folder.index.ancestors.size).to.equal(0)
    })

    inFull.it('is no conflict if it was restored outside the selection, and then changed elsewhere', async () => {
      await select(a, 'top')
      await syncAll()
      a.write({ 'd/theirs': 'two' })
      await syncAll()
      b.write({ 'd/theirs': 'theirs' })
      await syncAll()
      await select(a)
      await syncAll()
      expect(a.files).to.eql({ ...FILES, d: '/', 'd/theirs': 'theirs' })
    })

    it('is no conflict if it is merely outdated when the device joins again', async () => {
      a.kill()
      a.disk.put('/state/index', undefined)
      b.write({ top: 'newer' })
      await b.sync()
      await syncAll()
      expect(a.files).to.eql({ ...FILES, d: '/', top: 'newer' })
    })
  })

  describe('a deletion beside a skipped file', () => {
    beforeEach(async () => {
      await start({ 'in/gone': 'one', 'in/moved': 'two', 'in/later': 'six' })
      await select(a, 'in')
    })

    it('goes through, unless the skipped file is the deleted one', async () => {
      a.remove('in/gone')
      a.write({ other: 'ten' })
      a.disk.move('/f/in/moved', '/f/renamed')
      a.write({ renamed: 'two, edited' })
      await syncAll()
      a.kill()
      a.remove('in/later')
      await syncAll()
      expect(b.files).to.eql({ in: '/', 'in/moved': 'two' })
      expect(skippedBy(a)).to.have.members(['other', 'renamed', 'in/moved'])
    })

    inFull.it('goes through beside more than 1000 skipped files', async () => {
      a.write(Object.fromEntries(Array.from({ length: 1010 }, (_, at) => [`out/${at}`, `file ${at}`])))
      await a.sync()
      a.remove('in/gone')
      await syncAll()
      expect(b.files).to.have.keys('in', 'in/moved', 'in/later')
    })

    it('does not join the deletions that wait for an unreadable directory', async () => {
      a.disk.makeDirectories('/f/in/closed')
      a.disk.move('/f/in/moved', '/f/in/closed/moved')
      a.disk.before = (call, path) => {
        if (call === 'list' && path === '/f/in/closed') throw diskError('EACCES')
      }
      await syncAll()
      a.remove('in/later')
      await syncAll()
      expect(b.files).to.have.keys('in', 'in/gone', 'in/moved')
    })
  })

  describe('a file that keeps changing', () => {
    let busy: BusyFiles
    let line = 0
    const round = async (seconds: number) => {
      a.disk.now += seconds * 1000
      busy.begin()
      while ((await a.merger!.round(signal, busy)) === 'again') continue
    }
    const append = (seconds: number) => (a.write({ log: `line ${line++}` }), round(seconds))
    beforeEach(async () => {
      await start({ log: '' })
      busy = new BusyFiles(() => a.disk.now)
    })

    inFull.it('is sent ever more rarely but at least every ten minutes, and delays no other file', async () => {
      const before = versions.history.length
      for (let seconds = 0; seconds < 3600; seconds += 8) await append(8)
      expect(versions.history.length - before).to.be.within(10 + 6, 10 + 9)
      a.write({ other: 'text' })
      await append(1)
      expect([versions.contents().other, [...busy.delayed.keys()]]).to.eql(['text', ['log']])
    })

    it('is sent when it has come to rest, and at once after a calm', async () => {
      for (let count = 0; count < 12; count++) await append(1)
      expect([busy.dueInMs, versions.contents().log === a.files.log]).to.eql([10_000, false])
      await round(10)
      expect(versions.contents()).to.eql(a.files)
      await append(200)
      expect(versions.contents()).to.eql(a.files)
    })

    it('is sent on request, and goes on waiting afterwards', async () => {
      for (let count = 0; count < 12; count++) await append(1)
      busy.begin(false)
      await a.merger!.round(signal, busy)
      expect(versions.contents()).to.eql(a.files)
      await append(1)
      expect([...busy.delayed.keys()]).to.eql(['log'])
    })

    it('is not delayed as the second half of a move', async () => {
      a.write({ draft: 'final text' })
      for (let count = 0; count < 12; count++) await append(1)
      a.disk.move('/f/draft', '/f/log')
      await round(1)
      expect(versions.contents()).to.eql({ log: 'final text' })
    })
  })

  describe('a symbolic link', () => {
    beforeEach(async () => {
      await start({ 'd/f': 'one', g: 'd' })
      versions.syncsLinks = true
      await link(a, 'l', 'd')
      await syncAll()
    })

    it('is made, moved, changed and deleted, and differs from a file that holds its target', async () => {
      expect([kindAt(b, 'l'), b.files.l]).to.eql(['link', 'd'])
      b.disk.move('/f/l', '/f/m')
      b.remove('g')
      await link(b, 'g', 'd')
      await syncAll()
      expect(['l', 'm', 'g'].map((path) => kindAt(a, path))).to.eql([undefined, 'link', 'link'])
      for (const path of ['g', 'm']) a.remove(path)
      a.write({ g: 'd' })
      await link(a, 'm', '/etc')
      await syncAll()
      expect([kindAt(b, 'g'), kindAt(b, 'm'), b.files.m]).to.eql(['file', 'link', '/etc'])
    })

    it('deletes nothing in place of a synced directory, and the files return when it goes', async () => {
      a.remove('d')
      await link(a, 'd', '/elsewhere')
      b.write({ 'd/new': 'two' })
      await syncAll()
      expect([skippedBy(a), kindAt(a, 'd'), b.files['d/f']]).to.eql([['d'], 'link', 'one'])
      a.remove('d')
      await syncAll()
      expect(a.files).to.eql(b.files).and.include({ 'd/f': 'one', 'd/new': 'two' })
    })

    it('lets the files return when an empty directory takes its place again', async () => {
      a.remove('d')
      await link(a, 'd', '/elsewhere')
      await syncAll()
      a.remove('d')
      a.disk.makeDirectories('/f/d')
      await syncAll()
      expect(a.files).to.eql(b.files).and.include({ 'd/f': 'one' })
    })

    it('gives way to a directory of another device', async () => {
      b.remove('l')
      b.write({ 'l/f': 'two' })
      await syncAll()
      expect([kindAt(a, 'l'), a.files['l/f'], a.files['d/f']]).to.eql(['directory', 'two', 'one'])
    })

    it('is not made while links are off, or as the ignore file', async () => {
      const entry = versions.listings.get(versions.head.root!)!.find(([name]) => name === 'l')![1] as never
      versions.commit('c', [{ path: '.kairosignore', entry }])
      await b.sync()
      versions.syncsLinks = false
      versions.commit('c', [{ path: 'planted', entry }])
      await b.sync()
      expect(['.kairosignore', 'planted', 'l'].map((path) => kindAt(b, path))).to.eql([undefined, undefined, 'link'])
    })
  })
})
