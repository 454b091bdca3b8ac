import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
import { eventually, LONGEST_START_MS } from '../helpers/processes.ts'
import { LAST_RELEASE } from '../helpers/releases.ts'

const NODES = ['a', 'b', 'c']
/** The migration takes several commands for so many files, so a kill can hit it. */
const FILES = 300

describe(`the names of a cell that is updated from release ${LAST_RELEASE}`, function () {
  this.timeout(5 * LONGEST_START_MS)
  this.bail(true)
  let cell: RealCell
  let sharesBefore: string[]
  /** The acknowledged versions of each name, the newest first. */
  const histories = new Map<string, { cid: string; text: string }[]>()
  let turn = 0

  const did = async (node: string, ...args: string[]) => (await cell.stage.did(node, args)).trim()
  const note = (name: string, cid: string, text: string) => histories.getOrInsert(name, []).unshift({ cid, text })

  async function add(node: string, names: string[], ...flags: string[]): Promise<{ cid: string; text: string }[]> {
    const texts = names.map((name) => `${name} ${++turn}`)
    for (const [at, name] of names.entries()) await writeFile(cell.stage.path(name), texts[at])
    const paths = names.map((name) => cell.stage.path(name))
    const lines = (await did(node, 'add', ...paths, ...flags)).split('\n')
    return names.map((name, at) => ({
      cid: /baf\w+/.exec(lines.find((line) => line.endsWith(` ${name}`))!)![0],
      text: texts[at],
    }))
  }

  async function addVersions(node: string, ...names: string[]): Promise<void> {
    for (const [at, { cid, text }] of (await add(node, names)).entries()) note(names[at], cid, text)
  }

  async function set(node: string, name: string, ...flags: string[]): Promise<void> {
    const [{ cid, text }] = await add(node, ['loose'], '--no-pin')
    await did(node, 'name', 'set', name, cid, ...flags)
    // The last release keeps the content of an earlier value only if somebody has pinned it.
    await did(node, 'pin', 'add', cid)
    note(name, cid, text)
  }

  /** Every node writes both kinds of name, and the next node reads them. */
  async function writeOn(nodes: string[]): Promise<void> {
    for (const node of nodes) {
      await addVersions(node, 'notes.txt')
      await set(node, 'site')
      const reader = NODES[(NODES.indexOf(node) + 1) % NODES.length]
      expect(await did(reader, 'name', 'get', 'site')).to.equal(histories.get('site')![0].cid)
      expect(await did(reader, 'cat', 'notes.txt')).to.equal(histories.get('notes.txt')![0].text)
    }
  }

  async function update(node: string): Promise<void> {
    await cell.kill(node)
    cell.stage.programs.delete(node)
    await cell.run(node)
  }

  async function isNoted(node: string, name: string): Promise<boolean> {
    const metadata = encodeURIComponent(JSON.stringify({ 'kairos-file-name': name }))
    return (await cell.get<{ pins: unknown[] }>(node, `pins?metadata=${metadata}&stale=true`)).pins.length > 0
  }

  async function listShares(node: string): Promise<string[]> {
    const { shares } = await cell.get<any>(node, 'shares')
    return shares.map(({ kind, name, audience }) => `${kind} ${name} ${audience}`)
  }

  before(async function () {
    const { bin } = (await Checkout.of(LAST_RELEASE)) ?? this.skip()
    cell = await RealCell.open({ apart: true })
    for (const node of NODES) cell.stage.programs.set(node, { bin })
    await cell.found('a')
    for (const node of NODES.slice(1)) await cell.join(node, 'a')
    await cell.voters(NODES.length)
    const files = Array.from({ length: FILES / 2 }, (_, at) => `file-${at}`)
    for (let round = 0; round < 2; round++) await addVersions('a', ...files)
    await set('a', 'survey')
    await set('a', 'survey', '--share', 'mesh')
    const [{ cid, text }] = await add('a', ['survey'])
    note('added~survey', cid, text)
    await writeOn(['a'])
    sharesBefore = await listShares('a')
  })
  afterEach(function () {
    cell?.stage.tested(this.currentTest)
  })
  after(() => cell?.close())

  it('are written and read on both releases while the cell has both', async () => {
    await update('a')
    await cell.leader()
    await writeOn(['a', 'b'])
    await update('b')
    await cell.leader()
    await writeOn(['c', 'b'])
    expect(await isNoted('a', 'file-0')).to.equal(true)
  })

  it('are migrated although leaders are killed meanwhile, and are written throughout', async () => {
    await update('c')
    // The migration takes the files in the order in which they were added.
    for (const name of ['file-0', `file-${FILES / 4}`]) {
      const leader = await cell.leader(LONGEST_START_MS)
      // A pause between the looks could miss the whole migration.
      while (await isNoted(leader, name));
      await cell.kill(leader)
      if (name === 'file-0') expect(await isNoted(cell.running[0], 'notes.txt'), 'work is left').to.equal(true)
      await cell.run(leader)
    }
    await cell.leader(LONGEST_START_MS)
    await writeOn(['c'])
    for (const node of NODES)
      for (const name of histories.keys())
        await eventually(`${name} is converted`, async () => !(await isNoted(node, name)))
  })

  it('have lost no version, also after a collection', async () => {
    for (const node of NODES) await did(node, 'repo', 'gc')
    const listed = await cell.get<any>('b', 'names?limit=1000')
    expect(listed.entries.map(({ name }) => name)).to.have.members([...histories.keys()])
    for (const [at, [name, history]] of [...histories].entries()) {
      const node = NODES[at % NODES.length]
      const { kind, versions } = await cell.get<any>(node, `names/history?name=${name}`)
      expect([kind, ...versions.map(({ number, cid }) => `${number} ${cid}`)], name).to.deep.equal([
        ['site', 'survey'].includes(name) ? 'set' : 'added',
        ...history.map(({ cid }, back) => `${history.length - back} ${cid}`),
      ])
      for (const { cid, text } of history) expect(await cell.text(node, `api/v1/cat?path=${cid}`)).to.equal(text)
    }
  })

  it('share what they shared before, and nothing else', async () => {
    expect(await listShares('c'))
      .to.deep.equal(sharesBefore)
      .and.include('name survey mesh')
    const [newest] = histories.get('survey')!
    const { pins } = await cell.get<any>('c', 'pins?limit=1000&features=false')
    expect(pins.length).to.be.above(FILES)
    expect(pins.filter((pin) => pin.public || pin.share).map(({ cid }) => cid)).to.deep.equal([newest.cid])
  })
})
