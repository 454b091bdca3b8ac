import { expect } from 'chai'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('names with versions', function () {
  this.timeout(600_000)
  let mesh: Household
  const path = (name: string): string => mesh.stage.path('files', name)
  async function write(name: string, text: string): Promise<string> {
    await mkdir(dirname(path(name)), { recursive: true })
    await writeFile(path(name), text)
    return path(name)
  }
  const did = async (node: string, ...args: string[]): Promise<string> => (await mesh.did(node, ...args)).trim()
  const add = async (name: string, text: string, ...flags: string[]) =>
    did('desk', 'add', '-Q', await write(name, text), ...flags)
  async function addTree(name: string, text: string, ...flags: string[]): Promise<string> {
    await write(`${name}/a`, text)
    return did('desk', 'add', '-rQ', path(name), ...flags)
  }
  const cat = (what: string, ...flags: string[]) => did('desk', 'cat', what, ...flags)
  const history = async (name: string, node = 'desk') => (await mesh.json(node, 'name', 'history', name)).versions
  const numbers = async (name: string, node = 'desk') => (await history(name, node)).map(({ number }) => number)
  const isPinned = async (cid: string, node = 'desk') => (await mesh.kairos(node, 'pin', 'ls', cid)).code === 0
  async function refused(node: string, ...args: string[]): Promise<string> {
    const { code, stderr } = await mesh.kairos(node, ...args)
    expect(code, args.join(' ')).not.to.equal(0)
    return stderr
  }
  const token = (name: string, ...rights: string[]) =>
    did('desk', 'token', 'create', name, ...rights.flatMap((right) => ['--allow', right]), '-q')

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('tablet', 'desk', '--role', 'light')
    await mesh.join('beta', 'desk', '--operator', 'beta')
    await mesh.succeeds('tablet', 'pin', 'ls')
    await mesh.succeeds('beta', 'host', 'allow', 'home', '--space', '1GiB')
  })
  after(() => mesh.close())

  describe('that `add` makes', () => {
    it('get a number for each change, also for the bytes of an older version', async () => {
      for (const text of ['one', 'two', 'two', 'one']) await add('notes.txt', text)
      const versions = await history('notes.txt')
      expect(versions.map(({ number, bytes, files, total }) => [number, bytes, files, total.held])).to.deep.equal([
        [3, 3, 1, 1],
        [2, 3, 1, 1],
        [1, 3, 1, 1],
      ])
      for (const node of ['desk', 'tablet']) {
        const read = (...args: string[]) => did(node, 'cat', ...args)
        expect([await read('notes.txt'), await read('@notes.txt'), await read('@notes.txt~1')]).to.deep.equal([
          'one',
          'one',
          'two',
        ])
        expect([await read('notes.txt', '--at', '2'), await read('notes.txt', '--at', versions[2].time)]).to.deep.equal(
          ['two', 'one'],
        )
        expect(await refused(node, 'cat', 'notes.txt~3'))
          .to.include('E_VERSION_UNKNOWN')
          .and.include('name history')
        expect(await numbers('notes.txt', node)).to.deep.equal([3, 2, 1])
      }
    })

    it('are those of any file, in both Unicode forms', async () => {
      const long = `${'名'.repeat(80)}.txt`
      await add('Cafe\u0301 menu.txt', 'decomposed')
      await add('other/Caf\u00e9 menu.txt', 'composed')
      for (const name of [long, '@at', 'v~1', 'v']) await add(name, name)
      expect([await cat('Cafe\u0301 menu.txt'), await cat('@Caf\u00e9 menu.txt~1')]).to.deep.equal([
        'composed',
        'decomposed',
      ])
      for (const name of [long, '@at', 'v~1', 'v']) expect(await cat(name)).to.equal(name)
      expect((await mesh.json('desk', 'name', 'ls', '名')).entries.map(({ name }) => name)).to.deep.equal([long])
    })

    it('may have slashes, and stand for the content itself', async () => {
      const cid = await add('report', 'of may', '--name', 'reports/may')
      await addTree('plots', 'a plot', '--name', 'lab/2030/plots')
      await addTree('plots', 'a better plot', '--name', 'lab/2030/plots')
      expect(cid).to.equal(await add('report', 'of may', '--only-hash'))
      for (const node of ['desk', 'tablet'])
        for (const [text, content] of [
          ['reports/may', 'of may'],
          ['lab/2030/plots/a', 'a better plot'],
          ['@lab/2030/plots~1/a', 'a plot'],
        ])
          expect(await did(node, 'cat', text)).to.equal(content)
      expect(await refused('desk', 'name', 'mv', 'reports/may', ' ')).to.include('only spaces')
    })

    it('are spelt in a hint as a command takes them, and suggested only for a typo', async () => {
      for (const text of ['1', '2']) await add('-dash', text)
      expect(await refused('desk', 'cat', '@-dash~2')).to.include('name history @-dash')
      expect(await numbers('@-dash')).to.deep.equal([2, 1])
      expect(await refused('desk', 'name', 'history', '@-dahs')).to.include('did you mean -dash?')
      await add('lab', 'lab')
      expect(await refused('desk', 'name', 'history', 'Café')).not.to.include('did you mean')
    })

    it('are not made by -w, by unnamed input or by a label', async () => {
      const cids = [
        await add('wrapped', 'wrapped', '-w'),
        (await mesh.stage.did('desk', ['add', '-Q', '-'], { input: 'piped' })).trim(),
      ]
      await did('desk', 'pin', 'add', cids[1], '--name', 'label')
      expect((await mesh.json('desk', 'name', 'ls')).entries.filter(({ cid }) => cids.includes(cid))).to.deep.equal([])
      expect([await cat('label'), await cat(cids[1].slice(0, 16))]).to.deep.equal(['piped', 'piped'])
      await did('desk', 'pin', 'add', cids[0], '--name', 'label')
      expect(await refused('desk', 'cat', 'label')).to.include('2 pins are called label')
      await add('label', 'the name')
      expect(await cat('label')).to.equal('the name')
    })

    it('may all have the same bytes', async () => {
      const files = await Promise.all(Array.from({ length: 150 }, (_, at) => write(`many/web${at}.status`, 'ok')))
      await add('many/web149.status', 'FAILED')
      await write('many/web149.status', 'ok')
      const cid = (await did('desk', 'add', '-Q', ...files)).split('\n').at(-1)!
      expect([await cat('web149.status'), await cat('web0.status')]).to.deep.equal(['ok', 'ok'])
      await did('desk', 'pin', 'rm', 'web0.status')
      expect(await isPinned(cid)).to.equal(true)
      await did('desk', 'pin', 'rm', cid)
      expect([await isPinned(cid), await cat('web149.status')]).to.deep.equal([false, 'FAILED'])
    })

    it('expire without shortening any other claim', async () => {
      const cid = await add('thesis.pdf', 'thesis')
      const piped = (await mesh.stage.did('desk', ['add', '-Q', '-'], { input: 'unnamed' })).trim()
      await mesh.stage.did('desk', ['add', '-', '--for', '5s'], { input: 'unnamed' })
      await add('elsewhere/thesis.pdf', 'thesis', '--for', '5s')
      await did('desk', 'pin', 'add', cid, '--for', '5s')
      const brief = await add('brief', 'brief', '--for', '6s')
      await add('attachment.pdf', 'thesis', '--for', '6s')
      await eventually(
        'the copy has expired',
        async () => (await mesh.kairos('desk', 'name', 'get', 'attachment.pdf')).code !== 0,
      )
      await did('desk', 'repo', 'gc')
      expect([await cat('thesis.pdf'), await cat(piped), await isPinned(brief)]).to.deep.equal([
        'thesis',
        'unnamed',
        false,
      ])
    })

    it('keep their copies when their pin gets a label', async () => {
      const cid = await add('few', 'few copies', '--rmin', '1', '--rmax', '1')
      await did('desk', 'pin', 'add', cid, '--name', 'a label')
      expect(await mesh.json('desk', 'pin', 'ls', cid)).to.include({ replicationMin: 1, replicationMax: 1 })
    })

    it('are found by `pin ls --name`, each pin once', async () => {
      const cids = [await addTree('photos', 'first'), await addTree('photos', 'second')]
      await addTree('photos', 'first')
      for (const node of ['desk', 'tablet'])
        for (const verb of ['ls', 'status'])
          expect(
            (await did(node, 'pin', verb, '--name', 'phot', '--limit', '1', '--all', '-q')).split('\n'),
          ).to.have.members(cids)
    })

    it('can be renamed with their history', async () => {
      for (const text of ['1', '2']) await add('IMG_1.jpg', `picture ${text}`, '--name', 'IMG_1.jpg')
      expect(await refused('desk', 'name', 'mv', 'IMG_1.jpg', 'notes.txt')).to.include('already')
      await did('desk', 'name', 'mv', 'IMG_1.jpg', 'wedding.jpg')
      expect([await cat('wedding.jpg~1'), await numbers('wedding.jpg')]).to.deep.equal(['picture 1', [2, 1]])
      expect(await refused('desk', 'cat', 'IMG_1.jpg')).to.include('E_CID_INVALID')
      const { stderr } = await mesh.kairos('desk', 'add', await write('wedding.jpg', 'another picture'))
      expect(stderr).to.match(/came from .*IMG_1\.jpg/)
    })
  })

  describe('as a history', () => {
    it('go back, lose one version, and are pruned from then on', async () => {
      const cids = []
      for (const text of ['a', 'b', 'c']) cids.push(await addTree('work', `work ${text}`))
      await did('desk', 'name', 'revert', 'work')
      expect([await cat('work/a'), await numbers('work')]).to.deep.equal(['work b', [4, 3, 2, 1]])
      await did('desk', 'name', 'rm', 'work', '--at', '3')
      expect([await numbers('work'), await isPinned(cids[2])]).to.deep.equal([[4, 2, 1], false])
      await addTree('work', 'work d', '--keep', '2')
      await eventually('two are left', async () => (await numbers('work')).join() === '5,4')
      await addTree('work', 'work e')
      await eventually('the rule has lasted', async () => (await numbers('work')).join() === '6,5')
      await did('desk', 'name', 'keep', 'work', '1m')
      expect(await numbers('work')).to.deep.equal([6, 5])
      await eventually('the older one is too old', async () => (await numbers('work')).join() === '6', 120_000)
      await did('desk', 'name', 'rm', 'work')
      for (const cid of cids) expect(await isPinned(cid)).to.equal(false)
    })

    it('show their copies on a light node too, and are chosen by --at wherever one is examined', async () => {
      const cids = []
      for (let turn = 1; turn <= 9; turn++) cids.push(await add('ledger', `ledger ${turn}`))
      await eventually('each has its copy', async () =>
        (await history('ledger', 'tablet')).every(({ total }) => total?.held === 1),
      )
      for (const verb of [['du'], ['pin', 'status']]) {
        expect(await did('desk', ...verb, 'ledger', '--at', '2')).to.include(cids[1])
        expect(await refused('desk', ...verb, '--at', '2')).to.include('--at needs a name')
      }
      expect(await did('desk', 'pin', 'verify', 'ledger', '--at', '2', '--all')).to.include('1 of 1 copy is whole')
      expect(await refused('desk', 'pin', 'verify', 'ledger', '--at', '10')).to.include('E_VERSION_UNKNOWN')
      expect(await refused('tablet', 'du', 'ledger')).not.to.include('--peer')
    })

    it('say what going back, dropping and a rule have done', async () => {
      const first = await add('plan', 'plan 1')
      await add('plan', 'plan 2')
      const said = async (...args: string[]) => (await mesh.kairos('desk', 'name', ...args)).stderr
      expect(await said('revert', 'plan')).to.include('plan is now at version 3')
      expect(await did('desk', 'name', 'rm', 'plan', '--at', '2')).to.include(`whose newest version is ${first}`)
      expect(await said('keep', 'plan', '5')).to.include('by the rule --keep 5')
      expect(await said('keep', 'plan', 'all')).to.include('keeps all its versions')
    })

    it('are read in pages, and removed whole', async () => {
      for (let turn = 0; turn < 70; turn++) await add('counter', String(turn % 2))
      const rows = (await did('desk', 'name', 'history', 'counter', '--all', '--limit', '30', '--json')).split('\n')
      expect(rows.map((row) => JSON.parse(row).number)).to.deep.equal(Array.from({ length: 70 }, (_, at) => 70 - at))
      expect((await mesh.json('desk', 'name', 'rm', 'counter')).dropped).to.equal(70)
      expect(await refused('desk', 'name', 'history', 'counter')).to.include('E_NAME_UNKNOWN')
    })

    it('come into another cell whole', async () => {
      await did('desk', 'state', 'export', '-o', path('state'))
      await mesh.found('fresh')
      await did('fresh', 'state', 'import', path('state'), '--allocations', '')
      const listed = async (node: string) =>
        (await mesh.json(node, 'name', 'ls', '--limit', '1000')).entries.map(({ name, cid, count, time, kind }) => [
          name,
          cid,
          count,
          time,
          kind,
        ])
      expect(await listed('fresh')).to.deep.equal(await listed('desk'))
      const { cid } = await mesh.json('fresh', 'name', 'rm', 'wedding.jpg')
      expect(await isPinned(cid, 'fresh')).to.equal(false)
      await mesh.end('fresh')
    })

    it('are named when they fill the store', async () => {
      await mesh.did('small', 'init', '--name', 'small', '--profile', 'test', '-q')
      await did('small', 'config', 'set', 'content.quota_bytes', '4MiB')
      await mesh.run('small')
      const grow = async (turn: number) =>
        mesh.kairos('small', 'add', await write('dump', String(turn).repeat(900_000)))
      let [turn, outcome] = [0, await grow(0)]
      while (outcome.code === 0 && turn < 9) outcome = await grow(++turn)
      expect(outcome.stderr)
        .to.include('E_QUOTA')
        .and.include('old versions')
        .and.match(/kairos .*name keep dump 1.*from then on/)
      await did('small', 'name', 'keep', 'dump', '1')
      await eventually('there is room', async () => (await grow(turn)).code === 0)
      await mesh.end('small')
    })
  })

  describe('on which others rely', () => {
    it('are not moved by a plain `add`, whose claim `name set` takes over', async () => {
      await did('desk', 'name', 'set', 'site', await addTree('Site', 'site 1', '--no-pin'), '--was', 'none')
      await write('Site/a', 'site 2')
      const { stdout, stderr } = await mesh.kairos('desk', 'add', '-rQ', path('Site'))
      expect([stderr.includes(`name set site ${stdout.trim()}`), await cat('site/a')]).to.deep.equal([true, 'site 1'])
      await did('desk', 'name', 'set', 'site', stdout.trim())
      await did('desk', 'pin', 'rm', 'site')
      expect(await refused('desk', 'name', 'rm', 'site', '--at', '2')).to.include('name revert')
      expect(await refused('desk', 'pin', 'rm', stdout.trim(), '--all-claims')).to.include('name revert')
      await did('desk', 'name', 'rm', 'site')
      expect(await isPinned(stdout.trim())).to.equal(false)
    })

    it('do not move to content that nobody has', async () => {
      await did('desk', 'name', 'set', 'whole', await add('whole', 'whole'))
      const missing = await add('missing', 'missing', '--only-hash')
      expect(await refused('desk', 'name', 'set', 'whole', missing)).to.include('no node of the cell has')
      expect([await cat('whole'), await isPinned(missing)]).to.deep.equal(['whole', false])
    })

    it('show another cell only the versions since its share began', async () => {
      const secret = await addTree('trial', 'with patients')
      await did('desk', 'name', 'set', 'trial', secret)
      const first = await addTree('trial', 'results 1', '--with', 'beta')
      const second = await addTree('trial', 'results 2', '--with', 'beta', '--wait')
      await eventually('beta reads the second', async () => {
        const { stdout } = await mesh.kairos('beta', 'name', 'history', 'home/trial', '-l')
        expect(stdout).not.to.include(secret)
        return stdout.includes(second)
      })
      expect(await numbers('home/trial', 'beta')).to.deep.equal([3, 2])
      expect(await did('beta', 'cat', '@home/trial~1/a')).to.equal('results 1')
      expect(await refused('beta', 'cat', '@home/trial~2/a'))
        .to.include('E_VERSION_UNKNOWN')
        .and.include('name history home/trial')
      expect(await refused('beta', 'cat', '@home/Trial/a')).to.include('as in @home/trial')
      for (const args of [['revert'], ['rm'], ['keep', '1'], ['mv', 'mine']])
        expect(await refused('beta', 'name', args[0], 'home/trial', ...args.slice(1))).to.include(
          'belongs to the cell home',
        )
      expect(await refused('beta', 'cat', '@home/trial/a', '--at', '1')).to.include('E_VERSION_UNKNOWN')
      await refused('beta', 'cat', `${secret}/a`, '--timeout', '10s')
      await eventually('the keeper has released the first', async () =>
        (await did('beta', 'pin', 'ls', first)).includes('released'),
      )
      await did('desk', 'repo', 'gc')
      expect([await cat('trial~2/a'), await cat('trial~1/a')]).to.deep.equal(['with patients', 'results 1'])

      const { stderr } = await mesh.kairos('desk', 'name', 'set', 'trial', '@trial', '--share', 'none')
      expect(stderr).to.include('no longer shared with beta')
      const hidden = await addTree('trial', 'between', '--name', 'trial', '--share', 'none')
      const last = await addTree('trial', 'results 3', '--name', 'trial', '--share', 'beta')
      await eventually('beta reads the last', async () =>
        (await mesh.kairos('beta', 'name', 'get', 'home/trial')).stdout.includes(last),
      )
      expect(await numbers('home/trial', 'beta')).to.deep.equal([5])
      await refused('beta', 'cat', `${hidden}/a`, '--timeout', '10s')
    })

    it('are named when they fill the space at a keeper', async () => {
      await did('beta', 'host', 'allow', 'home', '--space', '1MiB')
      await addTree('scans', '1'.repeat(700_000), '--with', 'beta', '--wait')
      await write('scans/a', '2'.repeat(700_000))
      const { stderr } = await mesh.kairos('desk', 'add', '-r', path('scans'), '--with', 'beta')
      expect(stderr).to.match(/Earlier versions take space there.* du home/)
      expect(await did('beta', 'du', 'home')).to.include((await history('scans'))[1].cid)
      await did('beta', 'host', 'allow', 'home', '--space', '1GiB')
    })

    it('refuse another source and an empty directory', async () => {
      const cid = await addTree('2025/album', 'wedding', '--with', 'beta')
      await write('2026/album/a', 'holiday')
      expect(await refused('desk', 'add', '-r', path('2026/album'), '--with', 'beta'))
        .to.include('2025/album')
        .and.include('--name')
      await rm(path('2025/album/a'))
      expect(await refused('desk', 'add', '-r', path('2025/album'), '--with', 'beta')).to.include('--allow-empty')
      const empty = await did('desk', 'add', '-rQ', path('2025/album'))
      expect(await refused('desk', 'name', 'set', 'album', empty)).to.include('--allow-empty')
      expect(await did('desk', 'name', 'get', 'album')).to.equal(cid)
      await did('desk', 'add', '-r', path('2026/album'), '--with', 'beta', '--name', 'album')
      expect([await cat('album/a'), await cat('album~1/a')]).to.deep.equal(['holiday', 'wedding'])
    })

    it('keep the newer content of a followed name that an old export moves back', async () => {
      await did('desk', 'name', 'set', 'followed', await add('f1', 'followed 1', '--no-pin'))
      await did('desk', 'pin', 'add', '@followed', '--follow')
      await did('desk', 'state', 'export', '-o', path('old'))
      const newer = await add('f2', 'followed 2', '--no-pin')
      await did('desk', 'name', 'set', 'followed', newer)
      await eventually('the pin has followed', async () =>
        (await did('desk', 'name', 'followed')).includes(`${newer} is kept`),
      )
      expect(await did('desk', 'state', 'import', path('old'))).to.include('stays pinned')
      expect([await cat('followed'), await isPinned(newer)]).to.deep.equal(['followed 1', true])
    })
  })

  describe('under limited rights', () => {
    it('are not taken over by a light node, which keeps its own', async () => {
      await add('deploy.sh', 'by the owner')
      const { stdout, stderr } = await mesh.kairos('tablet', 'add', '-Q', await write('t/deploy.sh', 'by the tablet'))
      expect([stderr.includes('somebody else'), await cat('deploy.sh'), await cat(stdout.trim())]).to.deep.equal([
        true,
        'by the owner',
        'by the tablet',
      ])
      await did('tablet', 'add', await write('t/x', 'hiding'), '--name', 'notes.txt~1')
      expect(await cat('notes.txt~1')).to.equal('two')
      for (const args of [
        ['name', 'rm', 'deploy.sh'],
        ['pin', 'rm', 'deploy.sh'],
        ['name', 'keep', 'notes.txt', '1'],
        ['name', 'revert', 'notes.txt'],
      ])
        expect(await refused('tablet', ...args)).to.include('E_FORBIDDEN')
      for (const text of ['1', '2']) await did('tablet', 'add', await write('t/diary', `diary ${text}`))
      await did('tablet', 'name', 'revert', 'diary')
      expect(await cat('diary')).to.equal('diary 1')
      expect(await did('tablet', 'pin', 'rm', 'diary')).to.include('diary, which now means')
      await did('tablet', 'name', 'rm', 'diary')
    })

    it('never hide a cell', async () => {
      await mesh.stage.did('beta', ['add', '-', '--name', 'data', '--share', 'home'], { input: 'of beta' })
      await write('beta/data', 'of the tablet')
      await did('tablet', 'add', '-r', path('beta'))
      for (const node of ['desk', 'tablet'])
        await eventually('it is read', async () => (await mesh.kairos(node, 'cat', '@beta/data')).stdout === 'of beta')
      expect(await cat('beta/data')).to.equal('of the tablet')
    })

    it('take the rights of pins while they are added, and those of names once they are set', async () => {
      const [pins, names] = [
        await token('pins', 'content.read', 'pin.read'),
        await token('names', 'content.read', 'name.read', 'name.set'),
      ]
      for (const at of ['', '@']) {
        expect(await did('desk', 'cat', `${at}deploy.sh`, '--token', pins)).to.equal('by the owner')
        expect(await did('desk', 'cat', `${at}whole`, '--token', names)).to.equal('whole')
        expect(await refused('desk', 'cat', `${at}whole`, '--token', pins)).to.include('E_FORBIDDEN')
        expect(await refused('desk', 'cat', `${at}deploy.sh`, '--token', names)).not.to.include('by the owner')
      }
      expect(await did('desk', 'name', 'ls', '--token', names))
        .to.include('whole')
        .and.not.include('deploy.sh')
      expect(await did('desk', 'name', 'ls', '--token', pins))
        .to.include('deploy.sh')
        .and.not.include('whole')
      await did('desk', 'name', 'set', 'deploy.sh', 'whole', '--token', names)
      expect(await refused('desk', 'name', 'rm', 'deploy.sh', '--token', names)).to.include('E_FORBIDDEN')
    })

    it('are not listed by `share all` while they are added', async () => {
      await did('desk', 'share', 'all')
      await eventually('beta lists the set names', async () => (await did('beta', 'name', 'ls')).includes('home/whole'))
      expect(await did('beta', 'name', 'ls')).not.to.include('notes.txt')
      expect(await refused('beta', 'name', 'history', 'home/notes.txt')).to.include('E_NAME_UNKNOWN')
      await did('desk', 'share', 'rm', 'all')
    })
  })
})
