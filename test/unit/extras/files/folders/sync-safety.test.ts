import { expect } from 'chai'
import { Healer } from '../../../../../node/extras/files/folders/sync/healer.ts'
import { plan } from '../../../../../node/extras/files/folders/sync/plan.ts'
import { Rereader } from '../../../../../node/extras/files/folders/sync/rereader.ts'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { diskError } from '../../../../helpers/storage/memory-disk.ts'

const DAY_MS = 86_400_000
const { signal } = new AbortController()
const inTrash = ({ disk }: Device) =>
  Object.entries(disk.contents('/f/.kairos-folder/trash')).flatMap(([name, text]) =>
    name.endsWith('.path') ? [] : text,
  )

function fail(device: Device, wanted: string, at = '', code = 'ENOSPC'): void {
  device.disk.before = (call, path) => {
    if (call === wanted && path.startsWith(at)) throw diskError(code)
  }
}

describe('the safeguards of folder sync', () => {
  let versions: MemoryVersions
  let a: Device
  let b: Device
  const syncAll = async () => {
    for (const device of [a, b, a]) await device.sync()
  }
  const start = async (files: Record<string, string>) => {
    versions = new MemoryVersions()
    ;[a, b] = [new Device('a', versions), new Device('b', versions)]
    a.write(files)
    for (const { disk } of [a, b]) disk.now += 5000
    await syncAll()
  }
  const tidy = async (device: Device, days = 0) => {
    device.disk.now += days * DAY_MS
    await device.merger!.folder.trash.search(signal)
    await device.merger!.folder.trash.trim(signal)
    return inTrash(device)
  }

  it('sends no ignored file when a scan begins while an editor saves the rules', async () => {
    await start({ '.kairosignore': 'secret\n', secret: 'password' })
    a.write({ '.kairosignore': '' })
    a.disk.before = (call, path) => {
      if (call !== 'stat' || path !== '/f/secret') return
      a.disk.before = () => {}
      a.write({ '.kairosignore': 'secret\nother\n' })
    }
    await a.sync()
    expect(versions.contents()).to.deep.equal({ '.kairosignore': 'secret\nother\n' })
  })

  it('keeps a file that moves into a directory which was already skipped, and sends other deletions', async () => {
    await start({ moved: 'one', deleted: 'two', 'd/x': 'three' })
    fail(a, 'list', '/f/d', 'EACCES')
    a.merger!.scanner.hint()
    await a.sync()
    a.remove('deleted')
    await a.sync()
    a.disk.move('/f/moved', '/f/d/moved')
    a.disk.find('/f/d')!.mtimeMs++
    await syncAll()
    expect(b.files).to.have.keys('moved', 'd', 'd/x')
    a.disk.before = () => {}
    await syncAll()
    expect(b.files).to.have.keys('d/moved', 'd', 'd/x')
  })

  describe('the trash', () => {
    beforeEach(async () => {
      await start({ 'd/replaced': 'one', deleted: 'two' })
      a.write({ 'd/replaced': 'new' })
      a.remove('deleted')
      await a.sync()
    })

    it('does not stop the sync when it cannot delete an old file', async () => {
      await b.sync()
      await tidy(b)
      b.disk.now += 31 * DAY_MS
      fail(b, 'unlink', '/f/.kairos-folder/trash', 'EPERM')
      a.write({ theirs: 'three' })
      b.write({ ours: 'four' })
      await syncAll()
      for (const { files } of [a, b]) expect(files).to.include({ theirs: 'three', ours: 'four' })
    })

    it('keeps stored content for 30 days, also across a restart', async () => {
      await b.sync()
      b.kill()
      await b.sync()
      expect(await tidy(b, 29)).to.have.members(['one', 'two'])
      expect(await tidy(b, 2)).to.deep.equal([])
    })

    it('takes files on a full disk, and gives their room back', async () => {
      fail(b, 'create', '/f/.kairos-folder/trash')
      await b.sync()
      expect(inTrash(b)).to.have.length(2)
      b.disk.freeBytes = 0
      expect(await tidy(b)).to.deep.equal([])
    })

    it('keeps for good what a faulty planner deletes', async () => {
      const planner: typeof plan = (...given) =>
        plan(...given).map((step) => (step.do === 'upload' ? { ...step, do: 'remove' } : step))
      const c = new Device('c', versions, { planner })
      c.write({ photo: 'only copy' })
      await c.sync()
      c.disk.freeBytes = 0
      expect(await tidy(c, 1000)).to.deep.equal(['only copy'])
      expect(c.merger!.folder.trash.files[0]!.fault).to.equal('missing')
    })

    it('keeps a file that a program went on writing after it was found', async () => {
      const open = b.disk.find('/f/deleted')!
      await b.sync()
      await tidy(b)
      open.data = Buffer.from('six')
      expect(await tidy(b, 31)).to.deep.equal(['six'])
    })

    it('counts a file as not stored once it has changed, also after a restart', async () => {
      const open = b.disk.find('/f/deleted')!
      await b.sync()
      await tidy(b)
      b.kill()
      Object.assign(open, { data: Buffer.from('six'), mtimeMs: b.disk.now + 1 })
      await b.sync()
      await b.merger!.folder.trash.noteChanges(signal)
      await tidy(b)
      expect(b.merger!.folder.trash.unstored).to.equal(1)
    })

    it('keeps a file on a full disk if its stored copy has been damaged or pruned since it was found', async () => {
      await b.sync()
      await tidy(b)
      versions.lose('one')
      b.disk.freeBytes = 0
      const [, first] = versions.history
      versions.listings.set(
        first.root!,
        versions.listings.get(first.root!)!.filter(([name]) => name !== 'deleted'),
      )
      expect(await tidy(b)).to.have.members(['one', 'two'])
      expect(b.merger!.folder.trash.files.map(({ fault }) => fault)).to.have.members(['damaged', 'missing'])
    })

    it('lets a file go on a full disk whose version has expired as the owner has chosen', async () => {
      await b.sync()
      await tidy(b)
      versions.history.splice(1, 1)
      versions.keptMs = DAY_MS
      b.disk.freeBytes = 0
      expect(await tidy(b, 2)).to.deep.equal([])
    })

    it('lets old files expire without the home cell, but frees no room without it', async () => {
      await b.sync()
      await tidy(b)
      fail(b, 'check')
      b.disk.freeBytes = 0
      await tidy(b).catch(() => undefined)
      expect(inTrash(b)).to.have.length(2)
      expect(await tidy(b, 31)).to.deep.equal([])
    })

    it('keeps an old file that was left out while its stored copy is damaged, and stores it again', async () => {
      await b.sync()
      await b.merger!.select(['other'], async () => {})
      await b.sync()
      await tidy(b)
      versions.lose('new')
      expect(await tidy(b, 31)).to.deep.equal(['new'])
      await new Healer(b.merger!.folder).after(b.round(), b.merger!, signal)
      expect(versions.contents()).to.include({ 'd/replaced': 'new' })
      expect(await tidy(b)).to.deep.equal([])
    })

    inFull.it('drops the oldest of more than 10,000 stored files', async () => {
      await b.sync()
      await tidy(b)
      const { trash } = b.merger!.folder
      for (let id = 0; id < 10_000; id++)
        b.disk.write(`/f/.kairos-folder/trash/${b.disk.now + 1}-${String(id).padStart(12, '0')}.litter`, '')
      await trash.load()
      expect(await tidy(b))
        .to.have.length(9000)
        .and.not.include('one')
    })
  })

  describe('a move', () => {
    inFull.it(
      'is one commit that needs no room in the store or on the other disk, however many files it has',
      async () => {
        await start(Object.fromEntries(Array.from({ length: 600 }, (_, at) => [`d/${at}`, `text ${at}`])))
        const commits = versions.history.length
        a.disk.move('/f/d', '/f/e')
        fail(a, 'store')
        fail(b, 'fetch')
        await syncAll()
        expect(versions.history).to.have.length(commits + 1)
        expect(b.files).to.deep.equal(a.files).and.include({ 'e/599': 'text 599' })
        expect(inTrash(b)).to.deep.equal([])
      },
    )

    it('is finished by a device that was killed between its two halves', async () => {
      await start({ f: 'one' })
      a.disk.move('/f/f', '/f/g')
      await a.sync()
      fail(b, 'unlink')
      await b.round().catch(() => b.kill())
      b.disk.before = () => {}
      b.write({ g: 'two' })
      await b.sync()
      expect(b.files).to.not.have.property('f')
      expect(Object.values(b.files)).to.include('two')
    })

    it('keeps the old name while the edited file cannot be stored, also after a restart', async () => {
      await start({ 'd/f': 'one' })
      a.remove('d')
      a.write({ g: 'one, edited' })
      fail(a, 'store')
      await a.sync()
      a.kill()
      await syncAll()
      expect(b.files).to.deep.equal({ d: '/', 'd/f': 'one' })
      a.disk.before = () => {}
      await syncAll()
      expect(b.files).to.deep.equal({ g: 'one, edited' })
    })

    it('keeps the old name while the new directory cannot be read, until a person confirms the deletion', async () => {
      await start({ 'd/f': 'one' })
      a.disk.move('/f/d', '/f/e')
      fail(a, 'list', '/f/e', 'EACCES')
      await syncAll()
      expect(b.files).to.deep.equal({ d: '/', 'd/f': 'one' })
      a.merger!.acceptDeletions()
      await syncAll()
      expect(b.files).to.deep.equal({})
    })

    it('is not suspected behind a deletion that comes after the failure', async () => {
      await start({ f: 'one' })
      a.write({ large: 'large' })
      fail(a, 'store')
      await a.sync()
      a.kill()
      a.remove('f')
      await syncAll()
      expect(b.files).to.deep.equal({})
    })
  })

  describe('what is absent or excluded', () => {
    it('is not deleted when a directory or a file of the same disk is mounted and unmounted', async () => {
      await start({ 'm/f': 'one', g: 'two' })
      for (const path of ['m/f', 'g']) a.remove(path)
      a.write({ g: 'foreign' })
      a.disk.mounted = ['/f/m', '/f/g']
      await syncAll()
      a.kill()
      a.disk.mounted = []
      a.remove('g')
      await syncAll()
      for (const { files } of [a, b]) expect(files).to.deep.equal({ m: '/', 'm/f': 'one', g: 'two' })
    })

    it('is not deleted when an unmount reveals an older copy of the whole folder', async () => {
      await start({ old: 'one', new: 'two' })
      a.remove('')
      a.write({ '.kairos-folder/id': 'a', old: 'one' })
      await syncAll()
      for (const { files } of [a, b]) expect(files).to.deep.equal({ old: 'one', new: 'two' })
    })

    it('is not sent when the rules were saved as UTF-16, and stops the sync when they cannot be read', async () => {
      await start({})
      a.write({ '.kairosignore': Buffer.from('\uFEFFsecret\r\n', 'utf16le'), secret: 'key' })
      await a.sync()
      a.write({ '.kairosignore': Buffer.from('# rules\ncl\u00E9\n', 'latin1') })
      expect(await a.sync().catch(String)).to.contain('line 2 of .kairosignore')
      expect(versions.contents()).to.have.keys('.kairosignore')
    })
  })

  describe('a write that changes no time stamp', () => {
    it('is looked for only once in a large file, when its pages have been flushed', async () => {
      await start({ f: 'one' })
      const { folder } = a.merger!
      const found: number[] = []
      let seconds = 0
      const rereader = new Rereader(folder, () => void found.push(seconds))
      a.disk.find('/f/f')!.data = Buffer.from('two')
      const facts = { mtimeMs: a.disk.now, size: 2 ** 30 } as never
      for (; seconds < 700; seconds += 20, a.disk.now += 20_000) {
        rereader.note('f', facts, seconds === 0)
        await rereader.readRecent(signal)
      }
      expect([found, rereader.hasRecentFiles]).to.deep.equal([[40], false])
    })

    for (const [pass, ageMs] of [
      ['readRecent', 60_000],
      ['sweep', DAY_MS],
    ] as const) {
      it(`is found by ${pass}`, async () => {
        await start({ f: 'one' })
        const { folder, scanner } = a.merger!
        const rereader = new Rereader(folder, (path) => scanner.distrust(path))
        scanner.onFile = (...seen) => rereader.note(...seen)
        a.disk.now += ageMs
        a.disk.find('/f/f')!.data = Buffer.from('two')
        scanner.hint()
        await syncAll()
        expect(b.files).to.deep.equal({ f: 'one' })
        await rereader[pass](signal)
        await syncAll()
        expect(b.files).to.deep.equal({ f: 'two' })
      })
    }
  })
})
