import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'
import { expect } from 'chai'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { ROOT } from '../../../helpers/kairos.ts'
import { listen } from '../../../helpers/compute/model-servers.ts'
import { eventually } from '../../../helpers/processes.ts'

// test/unit/extras/compute/search has the encodings, the ranking and the files of the index.
describe('search on a node', () => {
  let cell: RealCell
  const path = (...names: string[]) => cell.stage.path(...names)
  const did = async (...args: string[]) => (await cell.stage.did('a', args)).trim()
  const search = (...args: string[]) => cell.stage.json('a', ['search', '--wait', ...args])
  const found = async (...args: string[]) => (await search(...args)).hits.map(({ address }) => address)
  const token = (name: string, ...rights: string[]) =>
    did('token', 'create', name, '-q', ...['search.read', ...rights].flatMap((right) => ['--allow', right]))
  async function directory(name: string, files: Record<string, string | Buffer>) {
    for (const [file, content] of Object.entries(files)) {
      await mkdir(dirname(path(name, file)), { recursive: true })
      await writeFile(path(name, file), content)
    }
    return path(name)
  }
  const pin = async (name: string, files: Record<string, string | Buffer>) =>
    (await did('add', '-r', await directory(name, files), '--pin', '--name', name, '-q')).split('\n').at(-1)
  function holds(file: string, word: string) {
    try {
      return statSync(file).isFile() && readFileSync(file).includes(word)
    } catch (error) {
      // The running node may have deleted or renamed the file since it was listed.
      if (error.code !== 'ENOENT') throw error
      return false
    }
  }
  const filesWith = (word: string, ...below: string[]) =>
    globSync(path('a', ...below, '**')).filter((file) => holds(file, word))

  let manual: string
  before(async () => {
    cell = await RealCell.of(1, {
      env: { KAIROS_SEARCH_MAX_FILE_BYTES: '10000', KAIROS_SEARCH_MAX_DOCUMENT_BYTES: '40000' },
    })
    manual = await pin('manual', {
      'ops/recovery.md':
        '# Recovery\n\nA **backup** is restored into an [empty directory](https://example.org/hidden).',
      'index.html': '<html><script>backup()</script><p>Gr&uuml;&szlig;e aus K&ouml;ln</p></html>',
      'wide.txt': Buffer.from('\ufeff東京の天気は晴れです', 'utf16le'),
      'holiday.raw': Buffer.of(0, 1, 2, 3, 255),
      'long.txt': 'backup '.repeat(2000),
    })
  })
  after(() => cell?.close())

  it('writes nothing before the first search, which then finds files, names, glyphs and events', async () => {
    await did('name', 'set', 'handbook', manual)
    await did('glyph', 'add', join(ROOT, 'bootstrap/glyphs/box.md'))
    expect(await did('search', '--status')).to.include('no search index')
    expect(existsSync(path('a', 'search'))).to.equal(false)
    const answer = await search('how do I restore a backup', '--kind', 'file', '--from', '30d')
    expect(answer).to.include({ searched: 5, skipped: 2, complete: true, meaning: false })
    expect(answer.notice).to.include('kairos model pull')
    expect(answer.hits).to.have.length(1)
    expect(answer.hits[0]).to.deep.include({
      address: '@handbook/ops/recovery.md',
      snippet: 'Recovery A backup is restored into an empty directory.',
      matched: ['text'],
    })
    expect(await found('grusse koln')).to.deep.equal(['@handbook/index.html'])
    expect(await found('天気')).to.deep.equal(['@handbook/wide.txt'])
    expect(await found('holi')).to.deep.equal(['@handbook/holiday.raw'])
    expect(await found('" OR * NEAR( wide.txt', '-n', '1')).to.deep.equal(['@handbook/wide.txt'])
    expect(await found('recovery', '--within', `${manual}/ops`)).to.deep.equal([`${manual}/ops/recovery.md`])
    expect((await search('handbook')).hits.map(({ kind }) => kind)).to.include.members(['name', 'event'])
    expect((await search('box', '--kind', 'glyph')).hits).to.have.length(1)
    expect((await search('--status')).skipped).to.include({ binary: 1, huge: 1 })
  })

  it('lists the newest items for a filter alone, and explains a filter that leaves nothing', async () => {
    const said = async (...args: string[]) => (await cell.stage.kairos('a', ['search', ...args])).stderr
    expect(await found('--kind', 'name')).to.deep.equal(['@handbook'])
    expect(await said('backup', '--within', 'handbook')).to.include('an address begins with @NAME')
    expect(await said('backup', '--offset', '50')).to.include('no further hits')
    expect(await said('backup', '--from', '1d', '--to', '3d')).to.include('--from is later than --to')
  })

  it('gives a token with a prefix the same answer whatever else there is', async () => {
    const reader = await token('reader', 'content.read:@handbook/ops/', 'name.read:handbook')
    const ask = () => search('backup directory payroll', '--token', reader)
    const before = await ask()
    expect(before).to.include({ searched: 2, skipped: 0 })
    expect(before.hits.map(({ address }) => address)).to.deep.equal(['@handbook/ops/recovery.md'])
    const secret = await pin('secret', { 'a.txt': 'payroll backup backup', 'b.txt': 'backup', 'c.bin': 'x' })
    expect(await found('payroll')).to.deep.equal([`${secret}/a.txt`])
    expect(await ask()).to.deep.equal(before)
    expect(await found('payroll', '--token', await token('blind', 'content.read'))).to.deep.equal([])
    expect(await found('payroll', '--token', await token('told', `content.read:${secret}`))).to.have.length(1)

    const wide = await token('wide', 'content.read', 'name.read', 'pin.read')
    await did('name', 'set', 'hr', secret)
    expect(await found('payroll', '--token', wide)).to.deep.equal(['@hr/a.txt'])
    await writeFile(path('rules'), 'forbid (principal, action == Action::"content.read", resource == Area::"@hr");')
    await did('policy', 'set', path('rules'))
    expect(await found('payroll', '--token', wide)).to.deep.equal([])
    expect(await found('restored', '--token', wide)).to.have.length(1)

    await writeFile(path('rules'), 'forbid (principal, action, resource == Area::"@hr");')
    await did('policy', 'set', path('rules'))
    expect(await found('payroll restored', '--token', wide)).to.deep.equal(['@handbook/ops/recovery.md'])
    await writeFile(path('rules'), 'forbid (principal == App::"wide", action == Action::"search.read", resource);')
    await did('policy', 'set', path('rules'))
    expect((await cell.stage.kairos('a', ['search', 'restored', '--token', wide])).code).to.equal(8)
    const lister = await token('lister', 'pin.read')
    expect(await found('secret payroll', '--token', lister)).to.deep.equal([secret])

    await did('name', 'rm', 'hr')
    await did('pin', 'rm', secret)
    expect(await found('payroll')).to.deep.equal([])
    expect(filesWith('payroll', 'search')).to.deep.equal([])
  })

  it('is a tool for assistants and a skill for agents, which finds only what the agent may read', async () => {
    expect(await did('mcp', '--list', '--token', await token('assistant', 'name.read'))).to.match(/^search /m)
    await writeFile(path('finder.js'), `export default { find: (query, me) => me.call('search', { query }) }`)
    const allowed = ['search.read', 'name.read:handbook', 'content.read:@handbook/ops/']
    await did('agent', 'start', 'finder', path('finder.js'), ...allowed.flatMap((one) => ['--allow', one]))
    const { hits } = JSON.parse(await did('agent', 'ask', 'finder', 'find', '"restored grusse"'))
    expect(hits.map(({ address }) => address)).to.deep.equal(['@handbook/ops/recovery.md'])
    await did('agent', 'rm', 'finder')
    expect(await did('search', 'restored', '-q')).to.equal('@handbook/ops/recovery.md')
  })

  it('searches a private folder with its right, follows its files, and erases its index with it', async () => {
    await did('folder', 'add', await directory('diary', { 'may.txt': 'We saw a kingfisher.', 'june.txt': 'A heron.' }))
    expect(await found('kingfishers', '--within', 'folder:Diary')).to.deep.equal(['folder:diary/may.txt'])
    expect(await found('kingfisher', '--token', await token('own', 'folder.read:diary'))).to.have.length(1)
    const others = await token('others', 'folder.read:work', 'content.read', 'pin.read', 'journal.read')
    expect(await found('kingfisher may.txt', '--within', 'folder:diary', '--token', others)).to.deep.equal([])
    await did('backup', '-o', path('whole.backup'))
    expect(readFileSync(path('whole.backup')).includes('kingfisher')).to.equal(false)
    expect(filesWith('kingfisher')).to.deep.equal(filesWith('kingfisher', 'folders')).and.have.length(1)

    await did('folder', 'pause', 'diary')
    await writeFile(path('diary', 'may.txt'), 'We saw an ocelot.')
    await rm(path('diary', 'june.txt'))
    expect(await found('kingfisher heron')).to.deep.equal([])
    expect(await found('ocelot')).to.deep.equal(['folder:diary/may.txt'])
    await did('folder', 'rm', 'diary')
    expect(filesWith('ocelot')).to.deep.equal([])
    expect(await found('ocelot')).to.deep.equal([])
  })

  it('reads documents in pins and private folders, and counts those that it cannot read', async () => {
    const fixture = (name: string) => readFileSync(join(ROOT, 'test/fixtures/documents', name))
    const names = ['letter.pdf', 'costs.xlsx', 'locked.docx']
    const papers = await pin('papers', {
      ...Object.fromEntries(names.map((name) => [name, fixture(name)])),
      'thick.pdf': Buffer.concat([fixture('letter.pdf'), Buffer.alloc(20_000)]),
      'torn.odt': fixture('letter.odt').subarray(0, 5000),
      'Stromrechnung.txt': 'Die Häuser sind nicht versichert.',
    })
    const single = await did('add', join(ROOT, 'test/fixtures/documents/slides.odp'), '--pin', '-q')
    await did('folder', 'add', await directory('desk', { 'lease.docx': fixture('letter.docx') }))
    expect(await found('deposits')).to.have.members([`${papers}/letter.pdf`, 'folder:desk/lease.docx'])
    expect(await found('plumber')).to.deep.equal([`${papers}/costs.xlsx`])
    expect(await found('passport')).to.deep.equal([single])
    for (const query of ['haus', 'rechnung']) expect(await found(query)).to.deep.equal([`${papers}/Stromrechnung.txt`])
    expect((await search('--status')).skipped).to.include({ encrypted: 1, huge: 2, malformed: 1 })
    await did('folder', 'rm', 'desk')
    for (const cid of [papers, single]) await did('pin', 'rm', cid)
  })

  it('forgives a typing mistake only if nothing that the caller may read matches', async () => {
    const reader = await token('typist', 'content.read:@handbook/ops/', 'name.read:handbook')
    const ask = () => search('directroy', '--token', reader)
    const before = await ask()
    expect(before.corrected).to.equal(true)
    expect(before.hits.map(({ name }) => name)).to.deep.equal(['recovery.md'])
    expect((await cell.stage.kairos('a', ['search', 'directroy'])).stderr).to.include('no word matched as typed')
    const draft = await pin('draft', { 'a.txt': 'directroy', 'b.txt': 'directrox' })
    expect(await found('directroy')).to.deep.equal([`${draft}/a.txt`])
    expect(await ask()).to.deep.equal(before)
    await did('pin', 'rm', draft)
  })

  it('lets a light node search the texts that only its cell holds', async () => {
    const { stage } = cell
    await stage.did('phone', [
      'join',
      await did('invite', '--role', 'light', '--allow', 'all', '-q'),
      '--profile',
      'test',
    ])
    await stage.run('phone')
    const names = async (query: string) =>
      (await stage.json('phone', ['search', query, '--wait', '--kind', 'file'])).hits.map(({ name }) => name)
    const trip = await pin('trip', { 'plan.txt': 'We cross the glacier.' })
    await eventually('the light node reaches its cell', async () => (await names('glacier')).includes('plan.txt'))
    await did('pin', 'rm', trip)
    expect(await names('glacier restored')).to.deep.equal(['recovery.md'])
    await stage.did('phone', ['stop'])
  })

  it('builds the index again after it was deleted or damaged, or if it has an earlier format', async () => {
    expect((await search('--delete-index')).freedBytes).to.be.above(0)
    expect(existsSync(path('a', 'search'))).to.equal(false)
    await eventually('a new index', async () => (await cell.stage.json('a', ['search', 'restored'])).hits.length === 1)
    await search('restored')
    await rm(path('a', 'search'), { recursive: true })
    expect(await found('restored')).to.have.length(1)
    await cell.end('a')
    for (const file of globSync(path('a', 'search', 'pins', '*')))
      await writeFile(file, readFileSync(file).subarray(0, -900))
    await cell.run('a')
    expect(await found('restored')).to.deep.equal(['@handbook/ops/recovery.md'])
    expect((await cell.stage.kairos('a', ['doctor', '--all'])).stdout).to.match(/search: .*only by name/)
    await cell.end('a')
    const segments = globSync(path('a', 'search', '*', '*'))
    for (const file of segments) await writeFile(file, readFileSync(file).fill(1, 0, 1))
    await cell.run('a')
    expect(await found('restored')).to.deep.equal(['@handbook/ops/recovery.md'])
    expect(globSync(path('a', 'search', '*', '*')).filter((file) => readFileSync(file)[0] === 1)).to.deep.equal([])
  })

  it('embeds with a server of the cell, but not the text of a private folder', async () => {
    const seen: string[] = []
    const server = await listen(async (request, response) => {
      const input = request.method === 'POST' ? [(await json(request)).input].flat() : []
      seen.push(...input)
      const embeddings = input.map((text) => (/restore|calamity/.test(text) ? [1, 0] : [0, 1]))
      response.end(JSON.stringify({ data: [{ id: 'topics' }], embeddings, prompt_eval_count: 1 }))
    })
    try {
      await cell.end('a')
      await cell.run('a', { env: { KAIROS_MODELS_OLLAMA_URL: server.url, KAIROS_SEARCH_MODEL: 'topics' } })
      await did('folder', 'add', await directory('letters', { 'anna.txt': 'I miss the marmots.' }))
      const answer = await search('calamity')
      expect(answer).to.include({ meaning: true, complete: true })
      expect(answer.hits.map(({ name, matched }) => `${name} ${matched}`)).to.deep.equal(['recovery.md meaning'])
      expect(await found('marmot', '--words')).to.deep.equal(['folder:letters/anna.txt'])
      expect(seen.join()).not.to.match(/marmot|anna|letters/)
      expect(await did('search', '--status')).to.include('private folders are searched only by words')
    } finally {
      await server.close()
    }
    const without = await search('restored')
    expect(without).to.include({ meaning: false })
    expect(without.hits).to.have.length(1)
  })

  it('follows the names and pins that another member changes', async () => {
    const reader = await token('news', 'content.read:@news/', 'name.read:news')
    const [old, fresh] = [await pin('old', { 'a.txt': 'A comet.' }), await pin('fresh', { 'b.txt': 'A comet!' })]
    const comets = (...flags: string[]) => found('comet', '--words', ...flags)
    await cell.join('b', 'a')
    expect(await comets('--token', reader)).to.deep.equal([])
    await cell.stage.did('b', ['name', 'set', 'news', old])
    expect(await comets('--token', reader)).to.deep.equal(['@news/a.txt'])
    await cell.stage.did('b', ['name', 'set', 'news', fresh])
    expect(await comets('--token', reader)).to.deep.equal(['@news/b.txt'])
    await cell.stage.did('b', ['name', 'rm', 'news'])
    await cell.stage.did('b', ['pin', 'rm', old])
    // The name gives up its earlier version in the background.
    await eventually('the old version is gone', async () => (await comets()).join() === `${fresh}/b.txt`)
  })

  it('searches, suggests and sets a reminder while the cell has no quorum', async () => {
    await cell.voters(2)
    await cell.end('b')
    expect(await did('practice', 'remind', 'box', '--at', '7:00', '--zone', 'UTC')).to.include('Box, daily at 07:00')
    expect(await did('glyph', 'suggest', 'concentrate')).to.include('Box')
    expect(await did('search', 'restored', '--words', '-q')).to.equal('@handbook/ops/recovery.md')
  })
})
