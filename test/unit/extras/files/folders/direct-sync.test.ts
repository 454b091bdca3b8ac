import { expect } from 'chai'
import { MAX_ACTORS, offersPage } from '../../../../../node/extras/files/folders/sync/direct/schemas.ts'
import { Neighbourhood } from '../../../../../node/extras/files/folders/device/neighbourhood.ts'
import { MAX_HANDED } from '../../../../../node/extras/files/folders/sync/direct/handed.ts'
import { DAY_MS, Household, type Laptop } from '../../../../helpers/content/folder-household.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { diskError } from '../../../../helpers/storage/memory-disk.ts'

const { signal } = new AbortController()
const numbered = (count: number, text: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`n${at}`, `${text} ${at}`]))

describe('direct sync', () => {
  let home: Household
  let [ash, bay, cob]: Laptop[] = []

  async function begin(files: Record<string, string> = { doc: 'first' }): Promise<void> {
    home = new Household(['ash', 'bay', 'cob'])
    ;[ash, bay, cob] = home.devices
    ash.write(files)
    await home.settle()
    home.setHome(false)
    cob.place = undefined
  }
  async function edit(device: Laptop, files: Record<string, string>): Promise<void> {
    device.write(files)
    await home.settle()
  }
  /** Only these devices are awake, and they reach the home cell. */
  async function returnOnly(...awake: Laptop[]): Promise<void> {
    home.setHome(true)
    for (const device of home.devices) device.place = awake.includes(device) ? 'table' : undefined
    await home.settle()
  }
  beforeEach(() => begin())

  describe('on the return', () => {
    it('lets a receiver wait for the author, who has deleted the file since', async () => {
      await edit(ash, { draft: 'mistake' })
      ash.remove('draft')
      await returnOnly(bay)
      expect(home.versions.contents()).to.deep.equal({ doc: 'first' })
      expect(bay.merger!.skipped.map(({ path, awaits }) => [path, awaits])).to.deep.equal([['draft', ['ash']]])
      await returnOnly(ash, bay)
      expect([bay.files, home.versions.contents()]).to.deep.equal([{ doc: 'first' }, { doc: 'first' }])
    })

    it('never commits a file that its author has ignored since', async () => {
      await edit(ash, { secret: 'key' })
      ash.write({ '.kairosignore': 'secret' })
      await returnOnly(bay, ash)
      expect([...home.versions.blobs.values()].map(String)).not.to.include('key')
      expect([ash.files['secret'], bay.files['secret']]).to.deep.equal(['key', 'key'])
    })

    for (const [when, end] of Object.entries({
      'after seven days': () => home.pass(7 * DAY_MS),
      'when a person resumes the folder': () => bay.merger!.acceptDeletions(),
    }))
      it(`commits the file of an author that stays away ${when}`, async () => {
        await edit(ash, { draft: 'only here' })
        await returnOnly(bay)
        home.pass(DAY_MS)
        await home.settle()
        expect(home.versions.contents()).not.to.have.property('draft')
        end()
        await home.settle()
        expect(home.versions.contents()).to.have.property('draft', 'only here')
      })

    it('commits such a file if a person resumes the folder before the first round with the home cell', async () => {
      await edit(ash, { draft: 'only here' })
      home.setHome(true)
      bay.merger!.acceptDeletions()
      await returnOnly(bay)
      expect(home.versions.contents()).to.have.property('draft', 'only here')
    })

    it('passes a commit from one laptop to the other through a device that stays on', async () => {
      await edit(ash, { doc: 'second' })
      ash.place = undefined
      await edit(bay, { doc: 'third' })
      await returnOnly(bay, cob)
      await returnOnly(ash, cob)
      expect(ash.files).to.deep.equal({ doc: 'third' })
    })

    it('keeps both of two edits at once, with one conflict copy', async () => {
      cob.place = 'table'
      ash.write({ doc: 'by ash' })
      await edit(bay, { doc: 'by bay' })
      expect(ash.direct.waiting).to.have.length(1)
      expect(ash.direct.waiting[0]!.reason).to.match(/changed both here and on/)
      await returnOnly(bay)
      await returnOnly(cob, ash, bay)
      expect(Object.values(cob.files).sort()).to.deep.equal(['by ash', 'by bay'])
    })

    it('keeps an edit whose content was in a conflict copy that the person has deleted', async () => {
      const copy = 'doc.conflict-bay-12345678'
      await begin({ doc: 'first', [copy]: 'chosen' })
      await edit(ash, { doc: 'chosen' })
      ash.remove(copy)
      cob.write({ doc: 'by cob' })
      await returnOnly(cob)
      await returnOnly(bay)
      await returnOnly(ash, bay, cob)
      expect(Object.values(cob.files).sort()).to.deep.equal(['by cob', 'chosen'])
    })

    it('does not bring back an edit that its author had reverted before a version deleted the file', async () => {
      await edit(ash, { doc: 'mistake' })
      bay.place = undefined
      await edit(ash, { doc: 'first' })
      cob.remove('doc')
      await returnOnly(cob, ash)
      await returnOnly(ash, bay, cob)
      expect([bay.files, home.versions.contents()]).to.deep.equal([{}, {}])
    })

    it('keeps a file that was made anew with the content that a sleeping device still had', async () => {
      ash.remove('doc')
      await returnOnly(ash)
      home.setHome(false)
      bay.place = 'table'
      await edit(ash, { doc: 'first' })
      await returnOnly(bay)
      await returnOnly(ash, bay)
      expect([ash.files, bay.files]).to.deep.equal([{ doc: 'first' }, { doc: 'first' }])
    })

    it('comes to rest if a handed file has the name of a directory that was committed and is ignored', async () => {
      await edit(ash, { 'out/file': 'built' })
      ash.place = undefined
      bay.remove('out')
      await home.settle()
      await edit(bay, { out: 'a file' })
      ash.place = 'elsewhere'
      ash.reachesHome = true
      await home.settle()
      await edit(bay, { '.kairosignore': 'out/' })
      await returnOnly(ash, bay)
      expect(bay.merger!.skipped).to.deep.equal([{ path: 'out', reason: 'an ignored entry has the same name' }])
    })

    it('comes to rest while a deletion waits for the other half of a move', async () => {
      await edit(ash, { doc: 'second' })
      await edit(ash, { draft: 'first' })
      bay.remove('doc')
      await home.settle()
      await returnOnly(bay)
      expect(bay.merger!.skipped.map(({ reason }) => reason).join()).to.match(/its deletion is postponed/)
    })

    it('does not promise that an author will answer once it has been removed', async () => {
      await edit(ash, { draft: 'only here' })
      home.share(['bay', 'cob'])
      await returnOnly(bay)
      expect(home.versions.contents()).not.to.have.property('draft')
      expect(bay.merger!.skipped[0]!.reason).to.match(/^it came from ash, which may no longer write/)
    })

    it('leaves no conflict copy if the home cell went away in the middle of a commit', async () => {
      ash.reachesHome = true
      ash.disk.before = (call) => {
        if (call === 'commit') queueMicrotask(() => (ash.reachesHome = false))
        if (call === 'committed') throw Object.assign(new Error('gone'), { code: 'E_PEER_UNREACHABLE' })
      }
      await edit(ash, { doc: 'second' })
      ash.disk.before = () => {}
      await edit(ash, { doc: 'third' })
      await edit(bay, { doc: 'fourth' })
      expect(home.versions.contents()).to.deep.equal({ doc: 'second' })
      await returnOnly(bay, ash)
      expect(home.versions.contents()).to.deep.equal({ doc: 'fourth' })
    })

    it('forgets the handed paths after 30 days, and lets superseded files leave the trash', async () => {
      await edit(ash, { doc: 'second' })
      await edit(ash, { doc: 'third' })
      home.pass(DAY_MS)
      await home.settle()
      expect([bay.trash.files.length, bay.trash.unstored]).to.deep.equal([2, 0])
      await returnOnly(ash, bay)
      await bay.trash.search(signal)
      home.pass(31 * DAY_MS)
      await home.settle()
      await bay.trash.trim(signal)
      const { handed, notes } = bay.merger!.folder.index
      expect([bay.trash.files, handed.size, notes.partners]).to.deep.equal([[], 0, []])
    })

    it('keeps the only copy of a superseded file for 30 days on a full disk, unless it is large', async () => {
      await edit(ash, { doc: 'a day of work', film: 'f'.repeat(20_000) })
      bay.disk.freeBytes = 0
      ash.remove('film')
      await edit(ash, { doc: 'overwritten by mistake' })
      await edit(ash, { other: 'needs room' })
      await bay.trash.trim(signal)
      const superseded = bay.trash.files.filter(({ supersededAs }) => supersededAs)
      const texts = superseded.map((file) => String(bay.disk.find(bay.trash.placeOf(file))!.data))
      expect(texts).to.deep.equal(['a day of work'])
    })

    it('keeps a superseded file to which a program has written in the trash', async () => {
      await edit(ash, { doc: 'second' })
      await edit(ash, { doc: 'third' })
      const superseded = bay.trash.files.find(({ supersededAs }) => supersededAs)!
      bay.disk.write(bay.trash.placeOf(superseded), 'written later')
      await returnOnly(ash, bay)
      home.pass(31 * DAY_MS)
      await bay.trash.trim(signal)
      expect(bay.disk.find(bay.trash.placeOf(superseded))!.data.toString()).to.equal('written later')
    })
  })

  describe('hands nothing', () => {
    async function changeAccess(writers: string[], isDirect: boolean | undefined, ...told: Laptop[]): Promise<void> {
      home.share(writers, isDirect)
      await returnOnly(...told)
      home.setHome(false)
      for (const device of home.devices) device.place = 'table'
    }
    async function expectNothingPasses(): Promise<void> {
      ash.write({ 'of ash': 'new' })
      await edit(bay, { 'of bay': 'new' })
      expect([Object.keys(ash.files), Object.keys(bay.files)]).to.deep.equal([
        ['doc', 'of ash'],
        ['doc', 'of bay'],
      ])
    }

    it('between a writer and a device that it knows as removed, also by way of a third', async () => {
      await changeAccess(['ash', 'cob'], undefined, ash)
      await expectNothingPasses()
    })

    it('once an owner has turned it off, even if a later list leaves the setting out', async () => {
      await changeAccess(['ash', 'bay'], false, ash, bay)
      await changeAccess(['ash', 'bay'], undefined, ash, bay)
      await expectNothingPasses()
      expect(ash.direct.obstacle).to.equal('an owner has turned it off')
    })

    it('after 30 days without the home cell', async () => {
      home.pass(31 * DAY_MS)
      await expectNothingPasses()
      expect(ash.direct.obstacle).to.match(/30 days/)
    })

    it('from a limited member whose right is for another folder', async () => {
      const node = { membership: { self: { peerId: 'ash' }, limitOf: () => [`folder.sync:${'e'.repeat(64)}`] } }
      const neighbours = new Neighbourhood(node as never, new Set()).of({ id: 'f'.repeat(64), lists: [] })
      const refusal = await neighbours.call('bay', {} as never, signal).catch(({ message }) => message)
      expect(refusal).to.include('folder.sync')
    })

    it('that is not on offer, or lies outside the folder', async () => {
      await edit(ash, { draft: 'new' })
      const { list } = ash.merger!.folder.index.notes.sharing!
      for (const path of ['doc', '../state/index', '.kairos-folder/id']) {
        const { hash = '' } = (ash.merger!.folder.local.get(path) ?? {}) as any
        const asked = ash.merger!.direct!.meetings.answer({ op: 'read', id: '', list, path, hash, offset: 0 }, 'bay')
        expect(await asked.catch(({ code }) => code)).to.equal('E_FOLDER_DENIED')
      }
    })
  })

  describe('bounds what another writer', () => {
    const vector = Object.fromEntries(Array.from({ length: MAX_ACTORS }, (_, at) => [`${at}`.padStart(16, '0'), 1]))
    /** Has ash answer every request with a page of 30 new long paths. A log ends after so many pages. */
    function flood(pagesPerLog: number): () => number {
      let pages = 0
      const commits = [{ vector, content: { kind: 'absent' as const }, version: 'v1', sequence: 1, atMs: bay.disk.now }]
      bay.neighbours!.call = async (_, request: any) => {
        const log = `${Math.floor(pages / pagesPerLog)}`
        const serial = (log === request.after.log ? request.after.serial : 0) + 1
        const paths = Array.from({ length: 30 }, (__, at) => `${pages}-${at}`.padEnd(4000, 'x'))
        pages++
        return offersPage.parse({
          state: { cursor: { log, serial: pagesPerLog }, isAway: true, version: '', waiting: 0 },
          partners: [],
          offers: paths.map((path) => ({ path, base: 'absent', isSent: false, commits })),
          serial,
        })
      }
      return () => pages
    }

    inFull.it('makes it keep in memory', async function () {
      this.timeout(120_000)
      const count = flood(300)
      await bay.merger!.direct!.meetings.meet(signal)
      expect(count()).to.be.below(200)
      expect(bay.merger!.direct!.meetings.refusals.get('ash')).to.equal('it offers too many paths')
    })

    inFull.it('makes it write into its index', async function () {
      this.timeout(120_000)
      flood(50)
      for (let round = 0; round < 3; round++) await bay.round()
      expect(bay.merger!.folder.index.handed.size).to.be.within(1000, 2500)
    })

    it('sends after its removal has become known', async () => {
      await edit(ash, { draft: 'new' })
      bay.list = 'a newer list'
      const file = { ...(ash.merger!.folder.local.get('draft') as any), ref: '' }
      const read = Array.fromAsync(bay.merger!.direct!.meetings.read('ash', 'draft', file, signal))
      expect(await read.catch(({ message }) => message)).to.match(/since the access changed/)
    })
  })

  describe('applies the rules of a version', () => {
    it('to ignored files and selections', async () => {
      bay.only = ['work']
      bay.kill()
      await edit(ash, { '.kairosignore': '*.tmp', 'work/a': 'a', 'work/a.tmp': 'b', 'play/b': 'c' })
      expect(Object.keys(bay.files).sort()).to.deep.equal(['.kairosignore', 'doc', 'work', 'work/a'])
    })

    it('to private files and directories', async () => {
      ash.write({ 'keys/id': 'key' })
      ash.disk.find('/f/keys')!.mode = 0o700
      ash.disk.find('/f/keys/id')!.mode = 0o600
      const modes = new Map<string, number | undefined>()
      const mkdir = bay.disk.mkdir.bind(bay.disk)
      bay.disk.mkdir = (path, permissions?) => (modes.set(path, permissions?.mode), mkdir(path))
      await home.settle()
      expect([modes.get('/f/keys'), bay.disk.find('/f/keys/id')!.mode]).to.deep.equal([0o700, 0o600])
    })

    it('to a handed file that was made private after its last edit', async () => {
      await edit(ash, { env: 'empty' })
      bay.place = undefined
      await edit(ash, { env: 'password' })
      ash.disk.find('/f/env')!.mode = 0o600
      ash.merger!.scanner.hint('env')
      await home.settle()
      bay.place = 'table'
      await home.settle()
      expect([bay.files['env'], bay.disk.find('/f/env')!.mode]).to.deep.equal(['password', 0o600])
    })

    it('to an executable file on a disk that keeps no modes', async () => {
      bay.merger!.folder.keepsModes = false
      ash.write({ script: 'run' })
      ash.disk.find('/f/script')!.mode = 0o755
      await home.settle()
      await returnOnly(bay, ash)
      expect([bay.files['script'], ash.disk.find('/f/script')!.mode]).to.deep.equal(['run', 0o755])
    })

    it('to a file that a program has open, and to a full disk', async () => {
      Object.assign(bay.disk, { writers: async () => new Map([['/f/doc', 'editor']]) })
      bay.disk.before = (call, path) => {
        if (call === 'write' && path.includes('/new-')) throw diskError('ENOSPC')
      }
      await edit(ash, { doc: 'second', film: 'large' })
      expect(bay.files).to.deep.equal({ doc: 'first' })
      expect(bay.direct.waiting.map(({ reason }) => reason).join()).to.match(/editor has doc open.*disk is full/)
      expect(ash.direct.devices[0]).to.include({ name: 'bay', state: 'different', differences: 2 })
    })

    inFull.it('to a mass change of files that no version has', async () => {
      await edit(ash, numbered(120, 'new'))
      ash.write(numbered(120, 'spoilt'))
      expect(await ash.sync()).to.equal('mass change')
      await bay.sync()
      expect(bay.files).to.include(numbered(120, 'new'))
    })

    inFull.it('to a second mass change, after a person has undone the first one and resumed', async () => {
      await edit(ash, numbered(120, 'new'))
      ash.write(numbered(120, 'spoilt'))
      expect(await ash.sync()).to.equal('mass change')
      ash.write(numbered(120, 'new'))
      ash.merger!.acceptsMassChange = true
      await home.settle()
      ash.write(numbered(120, 'spoilt again'))
      expect(await ash.sync()).to.equal('mass change')
    })

    inFull.it('to a mass change, which pauses no other device once a person has accepted it', async () => {
      await begin(numbered(120, 'old'))
      await home.settle()
      ash.write(numbered(120, 'new'))
      expect(await ash.sync()).to.equal('mass change')
      ash.merger!.acceptsMassChange = true
      await home.settle()
      expect(bay.files).to.deep.equal(numbered(120, 'new'))
      home.setHome(true)
      expect([await bay.sync(), await ash.sync()]).to.deep.equal(['settled', 'settled'])
      expect(home.versions.contents()).to.deep.equal(numbered(120, 'new'))
    })
  })

  it('leaves a rename of a stored file to the home cell', async () => {
    ash.disk.move('/f/doc', '/f/report')
    await home.settle()
    expect(bay.files).to.deep.equal({ doc: 'first' })
    expect(ash.direct.waiting.map(({ path }) => path).sort()).to.deep.equal(['doc', 'report'])
  })

  for (const isAsleep of [false, true])
    it(`keeps a handed file that was renamed while the receiver was ${isAsleep ? 'asleep' : 'awake'}`, async () => {
      await edit(ash, { draft: 'only on two laptops' })
      if (isAsleep) bay.place = undefined
      ash.disk.makeDirectories('/f/done')
      ash.disk.move('/f/draft', '/f/done/report')
      await ash.sync()
      bay.place = 'table'
      // The author's lid is closed as soon as it has made its offers.
      home.onAnswer = () => void (ash.place = undefined)
      await bay.sync()
      expect(bay.files).to.include({ 'done/report': 'only on two laptops' })
    })

  it('takes a rename, but no deletion, of a handed file while other changes of its device wait', async () => {
    await edit(ash, { draft: 'renamed', notes: 'deleted' })
    for (const path of ['doc', 'notes']) ash.remove(path)
    ash.disk.move('/f/draft', '/f/report')
    await home.settle()
    expect(bay.files).to.deep.equal({ doc: 'first', notes: 'deleted', report: 'renamed' })
    await returnOnly(ash, bay)
    expect([bay.files, home.versions.contents()]).to.deep.equal([{ report: 'renamed' }, { report: 'renamed' }])
  })

  inFull.it('keeps each file of a renamed directory whose new names exceed the limit', async function () {
    this.timeout(240_000)
    const count = MAX_HANDED / 2 + 100
    await edit(ash, Object.fromEntries(Array.from({ length: count }, (_, at) => [`old/d${at % 100}/n${at}`, `${at}`])))
    ash.disk.move('/f/old', '/f/new')
    await home.settle()
    expect(new Set(Object.values(bay.files))).to.deep.equal(new Set(Object.values(ash.files)))
    await returnOnly(ash, bay)
    expect([bay.files, home.versions.contents()]).to.deep.equal([ash.files, ash.files])
    expect(Object.keys(ash.files).filter((path) => path.startsWith('old'))).to.deep.equal([])
  })

  it('removes the old name of a handed file only after the new one has been written', async () => {
    await edit(ash, { draft: 'text' })
    ash.disk.move('/f/draft', '/f/report')
    bay.disk.before = (call, path) => {
      if (call === 'write' && path.includes('/new-')) throw diskError('ENOSPC')
    }
    await home.settle()
    expect(bay.files).to.deep.equal({ doc: 'first', draft: 'text' })
    bay.disk.before = () => {}
    await home.settle()
    expect(bay.files).to.deep.equal({ doc: 'first', report: 'text' })
  })

  inFull.it('loses no edit when a path has been edited in more runs than a vector holds', async function () {
    this.timeout(60_000)
    for (let run = 0; run <= MAX_ACTORS; run++) {
      ash.kill()
      await edit(ash, { doc: `run ${run}` })
    }
    await returnOnly(ash, bay)
    expect(bay.files['doc']).to.equal(`run ${MAX_ACTORS}`)
  })

  inFull.it('leaves the paths beyond its limit to the home cell', async function () {
    this.timeout(240_000)
    const count = MAX_HANDED - 97
    await edit(ash, Object.fromEntries(Array.from({ length: count }, (_, at) => [`d${at % 100}/n${at}`, `${at}`])))
    expect([Object.keys(bay.files).length, ash.direct.waiting.length]).to.deep.equal([MAX_HANDED + 1, 3])
    await returnOnly(ash, bay)
    expect(Object.keys(bay.files)).to.have.length(MAX_HANDED + 4)
  })
})
