import { expect } from 'chai'
import { parseIgnores } from '../../../../../node/base/storage/ignore.ts'
import { conflictPath } from '../../../../../node/extras/files/folders/sync/names.ts'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { diskError } from '../../../../helpers/storage/memory-disk.ts'

const many = (count: number, text: string, directory = 'd') =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${directory}/${at}`, `${text} ${at}`]))
const failureOf = (work: Promise<unknown>) => work.then(() => 'no failure', String)
const texts = (device: Device) => Object.values(device.files).filter((text) => text !== '/')

/** Runs `act` ahead of the first matching call. */
function once(device: Device, wanted: string, act: () => void, at = ''): void {
  device.disk.before = (call, path) => {
    if (call !== wanted || !path.startsWith(at)) return
    device.disk.before = () => {}
    act()
  }
}

describe('the rules of folder sync', function () {
  this.timeout(120_000)
  let versions: MemoryVersions
  let a: Device
  let b: Device
  const syncAll = async () => {
    for (const device of [a, b, a]) await device.sync()
  }
  const start = async (files: Record<string, string>, folds = false) => {
    versions = new MemoryVersions()
    a = new Device('a', versions)
    b = new Device('b', versions, { folds })
    a.write(files)
    await syncAll()
  }

  it('deletes nothing when the disk is unmounted, before or during a scan', async () => {
    await start({ 'd/f': 'one' })
    const mounted = a.disk.find('/f')
    const unmount = () => (a.remove(''), a.disk.makeDirectories('/f'))
    a.merger!.scanner.hint()
    once(a, 'list', unmount)
    expect(await failureOf(a.sync())).to.contain('marker')
    expect(await failureOf(a.sync())).to.contain('marker')
    a.disk.put('/f', mounted)
    await syncAll()
    expect(b.files).to.deep.equal({ d: '/', 'd/f': 'one' })
  })

  it('takes neither an unreadable directory nor a mount point for a deletion', async () => {
    await start({ 'd/f': 'one', 'm/f': 'two' })
    a.remove('m')
    a.disk.add('/f/m', 'directory').dev = 2
    a.disk.before = (call, path) => {
      if (call === 'list' && path === '/f/d') throw diskError('EACCES')
    }
    a.merger!.scanner.hint()
    await syncAll()
    expect(texts(b)).to.have.members(['one', 'two'])
    expect(a.merger!.skipped).to.have.deep.members([
      { path: 'd', reason: 'permission is denied' },
      { path: 'm', reason: 'another disk is mounted there' },
    ])
  })

  it('deletes nothing when a disk that took the place of a synced directory is unmounted', async () => {
    await start({ 'm/f': 'one' })
    for (const dev of [2, a.merger!.folder.dev!]) {
      a.remove('m')
      a.disk.add('/f/m', 'directory').dev = dev
      a.merger!.scanner.hint()
      await syncAll()
    }
    for (const device of [a, b]) expect(texts(device)).to.have.members(['one'])
  })

  it('skips names that the disk cannot tell apart, and keeps them for the others', async () => {
    await start({ 'Dir/x': '1', 'dir/y': '2', '\u00E9': '3', 'e\u0301': '4' }, true)
    expect(texts(a)).to.have.length(4)
    expect(texts(b)).to.have.length(2)
    expect(b.merger!.skipped).to.have.length(2)
  })

  it('follows a change of case on a disk that folds case', async () => {
    await start({ 'Dir/File': '1' }, true)
    a.disk.move('/f/Dir', '/f/dir')
    await syncAll()
    b.disk.move('/f/dir/File', '/f/dir/file')
    await b.sync()
    await a.sync()
    for (const device of [a, b]) expect(device.files).to.deep.equal({ dir: '/', 'dir/file': '1' })
  })

  it('deletes nothing when ignore rules come and go', async () => {
    await start({ 'x.log': 'log', 'build/out': 'out' })
    a.write({ '.kairosignore': '*.log\nbuild/' })
    await syncAll()
    a.remove('x.log')
    b.remove('build')
    await syncAll()
    a.remove('.kairosignore')
    await syncAll()
    for (const device of [a, b]) expect(texts(device)).to.have.members(['log', 'out'])
  })

  it('receives the ignore rules before it sends anything', async () => {
    await start({ '.kairosignore': 'secret' })
    const c = new Device('c', versions)
    c.write({ secret: 'key' })
    await c.sync()
    expect(versions.contents()).to.have.keys('.kairosignore')
  })

  it('keeps to its own ignore rules when they become a conflict copy', async () => {
    await start({ '.kairosignore': '*.log' })
    const c = new Device('c', versions)
    c.write({ '.kairosignore': 'secret', secret: 'key', 'x.log': 'log' })
    await c.sync()
    expect(Object.values(versions.contents())).to.have.members(['*.log', 'secret'])
  })

  it('commits no file that changed while it was read', async () => {
    await start({})
    a.write({ f: 'one' })
    once(a, 'store', () => a.write({ f: 'two' }))
    await a.round()
    expect(versions.contents()).to.deep.equal({})
    await syncAll()
    expect(b.files).to.deep.equal({ f: 'two' })
  })

  for (const call of ['fetch', 'rename', 'link']) {
    it(`keeps an edit that is made just before the ${call} that replaces the file`, async () => {
      await start({ f: 'old' })
      a.write({ f: 'aaa' })
      await a.sync()
      once(b, call, () => b.write({ f: 'bbb' }))
      await syncAll()
      expect(texts(a)).to.have.members(['aaa', 'bbb'])
    })
  }

  it('sees an edit that keeps the size and time, and lets an older time win', async () => {
    await start({ f: 'one' })
    a.write({ f: 'two' })
    await syncAll()
    expect(b.files).to.deep.equal({ f: 'two' })
    a.disk.now -= 500_000
    a.write({ f: 'six' })
    await syncAll()
    expect(b.files).to.deep.equal({ f: 'six' })
  })

  it('keeps an edit that meets a rename, and makes one copy of two edits', async () => {
    await start({ 'd/f': 'old', 'g.txt': 'old' })
    a.disk.move('/f/d', '/f/e')
    a.write({ 'g.txt': 'from a' })
    b.write({ 'd/f': 'edit', 'g.txt': 'from b' })
    await syncAll()
    const [copy] = a.merger!.folder.conflicts
    expect(copy).to.match(/^g\.conflict-b-[0-9a-f]{8}\.txt$/)
    expect(a.files).to.deep.equal({ d: '/', 'd/f': 'edit', e: '/', 'e/f': 'old', 'g.txt': 'from a', [copy!]: 'from b' })
  })

  for (const history of ['kept', 'released']) {
    it(`keeps its changes when its own sharing overtakes their commit, and the history is ${history}`, async () => {
      await start({ edited: 'old', deleted: 'old' })
      a.write({ edited: 'new', added: 'photo' })
      a.remove('deleted')
      once(a, 'commit', () => [versions.commit('a', []), versions.commit('a', [])])
      await a.round()
      if (history === 'released') versions.history.splice(0, versions.history.length - 1)
      await syncAll()
      for (const device of [a, b]) expect(device.files).to.deep.equal({ edited: 'new', added: 'photo' })
    })
  }

  it('does not take the unanswered commit in an index of 1d45bbe for landed', async () => {
    await start({})
    a.write({ added: 'photo' })
    once(a, 'commit', () => versions.commit('a', []))
    await a.round()
    const { index } = a.merger!.folder
    const [{ parent, entries }] = index.notes.offers
    await index.save({ offers: [], outgoing: { parent, count: 0, alone: true, entries } })
    a.kill()
    await syncAll()
    expect(b.files).to.deep.equal({ added: 'photo' })
  })

  it('has a file on its disk before it commits the directory that displaces the file', async () => {
    await start({})
    a.write({ name: 'file' })
    await a.sync()
    b.write({ 'name/inner': 'inner' })
    once(b, 'commit', () => {
      throw new Error('the home cell is away')
    })
    expect(await failureOf(b.round())).to.contain('away')
    expect(texts(b)).to.have.members(['file', 'inner'])
    await b.sync()
    await a.sync()
    expect(texts(a)).to.have.members(['file', 'inner'])
  })

  it('neither deletes nor overwrites when its index is damaged', async () => {
    await start({ f: 'old', g: 'kept' })
    b.kill()
    b.disk.write('/state/index', b.disk.contents('/state')['index']!.replace('"f"', '"h"'))
    b.remove('g')
    await syncAll()
    expect(b.files).to.deep.equal({ f: 'old', g: 'kept' })
  })

  inFull.it('pauses when much of the folder changes, also bit by bit, but not when it moves', async () => {
    await start(many(150, 'plain'))
    a.disk.move('/f/d', '/f/e')
    expect(await a.sync()).to.equal('settled')
    a.write(many(60, 'scrambled', 'e'))
    expect(await a.sync()).to.equal('settled')
    a.write(many(150, 'scrambled', 'e'))
    expect(await a.sync()).to.equal('mass change')
    expect(versions.contents()['e/149']).to.equal('plain 149')
    a.merger!.acceptsMassChange = true
    await syncAll()
    expect(b.files['e/149']).to.equal('scrambled 149')
  })

  for (const gone of ['d', 'r/.git'])
    inFull.it(`goes on after git gc and a cleaned node_modules, and still pauses when ${gone} goes`, async () => {
      const loose = Array.from({ length: 110 }, (_, n) => [
        `r/.git/objects/ab/${`${n}`.padStart(38, '0')}`,
        `object ${n}`,
      ])
      await start({
        ...many(110, 'plain'),
        ...many(110, 'code', 'node_modules'),
        ...Object.fromEntries(loose),
        'r/.git/HEAD': 'main',
      })
      a.write({ 'r/.git/objects/pack/pack-1.pack': 'all objects' })
      for (const path of ['r/.git/objects/ab', 'node_modules']) a.remove(path)
      expect(await a.sync()).to.equal('settled')
      a.remove(gone)
      expect(await a.sync()).to.equal('mass change')
    })

  for (const names of [['..'], ['x/y'], [''], ['f', 'f']]) {
    it(`blocks a listing with the names ${JSON.stringify(names)}, and deletes nothing`, async () => {
      await start({ 'd/f': 'one' })
      const { root } = versions.commit('c', [{ path: 'd', entry: { kind: 'directory' } }])
      const { ref } = versions.listings.get(root!)![0]![1]
      const file = versions.listings.get(ref)![0]![1]
      versions.listings.set(
        ref,
        names.map((name) => [name, file]),
      )
      await b.sync()
      expect(b.files).to.deep.equal({ d: '/', 'd/f': 'one' })
      expect(b.merger!.skipped.map(({ path }) => path)).to.deep.equal(['d'])
    })
  }

  it('keeps the old file when the stored content is wrong or the disk is full', async () => {
    await start({ f: 'old' })
    a.write({ f: 'new' })
    await a.sync()
    once(
      b,
      'write',
      () => {
        throw diskError('ENOSPC')
      },
      '/f/',
    )
    expect(await b.sync()).to.equal('later')
    expect(b.merger!.skipped).to.deep.equal([{ path: 'f', reason: 'the disk is full' }])
    for (const ref of versions.blobs.keys()) versions.blobs.set(ref, Buffer.from('bad'))
    await b.sync()
    expect(b.merger!.skipped[0]!.reason).to.contain('hash')
    expect(b.files).to.deep.equal({ f: 'old' })
  })

  inFull.it('loses nothing and makes no conflict when it is killed at any call', async () => {
    for (let calls = 0, wasKilled = true; wasKilled; calls++) {
      await start({ f: 'old', g: 'old', 'd/gone': 'old' })
      a.write({ f: 'from a' })
      a.remove('d')
      await a.sync()
      b.write({ g: 'from b' })
      let left = calls
      b.disk.before = () => {
        if (--left < 0) throw diskError('EIO')
      }
      await failureOf(b.round())
      wasKilled = left < 0
      b.disk.before = () => {}
      b.kill()
      b.write({ g: 'old' })
      a.write({ f: 'old' })
      await syncAll()
      expect(a.files, `killed at call ${calls}`).to.deep.equal({ f: 'old', g: 'old' })
    }
  })

  it('sends nothing from a reader, and reports its edits', async () => {
    await start({ f: 'old', g: 'kept' })
    b.readOnly = true
    b.write({ f: 'edit' })
    b.remove('g')
    await b.sync()
    expect(versions.head.counters).to.have.keys('a')
    expect(b.files).to.deep.equal({ f: 'edit', g: 'kept' })
    expect(b.merger!.skipped[0]!.reason).to.contain('only read')
  })

  inFull.it('skips what lies more than 64 levels deep', async () => {
    await start({ [`${'d/'.repeat(63)}f`]: 'fits', [`${'d/'.repeat(64)}f`]: 'too deep' })
    expect(texts(b)).to.deep.equal(['fits'])
    expect(a.merger!.skipped[0]!.reason).to.contain('64 levels')
  })

  it('blocks a stored directory with more than 50,000 entries', async () => {
    await start({ 'd/f': 'one' })
    const { root } = versions.commit('c', [{ path: 'd', entry: { kind: 'directory' } }])
    const listing = versions.listings.get(versions.listings.get(root!)![0]![1].ref)!
    for (let name = 0; name < 50_000; name++) listing.push([String(name), listing[0]![1]])
    await b.sync()
    expect(b.merger!.skipped).to.deep.equal([{ path: 'd', reason: 'the directory has more than 50,000 entries' }])
    expect(texts(b)).to.deep.equal(['one'])
  })

  it('merges what changed below a directory while it was unreadable', async () => {
    await start({ 'd/f': 'one' })
    b.disk.before = (call, path) => {
      if (call === 'list' && path === '/f/d') throw diskError('EACCES')
    }
    b.merger!.scanner.hint()
    a.write({ 'd/g': 'two' })
    await syncAll()
    b.disk.before = () => {}
    await b.sync()
    expect(texts(b)).to.have.members(['one', 'two'])
  })

  it('touches only the changed path after a small edit', async () => {
    await start({ ...many(50, 'x', 'd'), ...many(50, 'x', 'e') })
    const touched = new Set<string>()
    for (const { disk } of [a, b]) disk.before = (_, path) => void touched.add(path)
    a.write({ 'd/7': 'edit' })
    await syncAll()
    expect([...touched].filter((path) => /^\/f\/[de]/.test(path))).to.have.members(['/f/d', '/f/d/7'])
  })
})

describe('ignore rules', () => {
  const ignores = parseIgnores('# note\n*.tmp\n!keep.tmp\n/top\nbuild/\r\ndocs/**/draft?\ncache/**\n[a-c]x\n\\#hash\n')

  it('follow the syntax of .gitignore', () => {
    const ignored = ['a.tmp', 'd/.tmp', 'top', 'docs/draft1', 'docs/a/b/draft2', 'cache/x', 'bx', '#hash']
    const kept = ['keep.tmp', 'd/top', 'build', 'docs/draft', 'cache', 'dx', '# note']
    expect([...ignored, ...kept].filter((path) => ignores(path, false))).to.deep.equal(ignored)
    expect(ignores('d/build', true)).to.equal(true)
  })

  it('treat both Unicode forms of a rule and of a name alike', () => {
    for (const [rules, path, isIgnored] of [
      ['/*\n!/Bücher', 'Bücher', false],
      ['*\n!Bücher/', 'a/Bücher', false],
      ['*\n!B?cher', 'Bücher', false],
      ['*\n![äöü]', 'ö', false],
      ['[!ä]*', 'ä', false],
      ['[ä]*', 'ö', false],
      ['Bu*', 'Bücher', false],
      ['**/Bücher/*', 'a/Bücher/b', true],
      ['[à-ö]', 'é', true],
      ['?', '한', true],
    ])
      for (const ofRules of ['NFC', 'NFD'])
        for (const ofPath of ['NFC', 'NFD'])
          expect(parseIgnores(rules.normalize(ofRules))(path.normalize(ofPath), true), rules).to.equal(isIgnored)
  })

  it('finish on a rule with many stars', () => {
    expect(parseIgnores(`${'*a'.repeat(60)}b`)('a'.repeat(250), false)).to.equal(false)
  })
})

describe('the name of a conflict copy', () => {
  it('keeps the extension and fits into 255 bytes', () => {
    const name = conflictPath(`${'\u00E9'.repeat(125)}.txt`, 'my/laptop', 'f'.repeat(64), 1)
    expect(name).to.match(/^\u00E9+\.conflict-my_laptop-f{8}-2\.txt$/)
    expect(Buffer.byteLength(name)).to.be.at.most(255)
  })
})
