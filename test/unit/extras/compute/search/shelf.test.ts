import { copyFile, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { DocumentReader } from '../../../../../node/extras/compute/search/documents/reader.ts'
import { Indexer } from '../../../../../node/extras/compute/search/indexer.ts'
import { Meaning } from '../../../../../node/extras/compute/search/meaning.ts'
import { Pace } from '../../../../../node/extras/compute/search/pace.ts'
import { Ranking } from '../../../../../node/extras/compute/search/rank.ts'
import { put } from '../../../../../node/extras/compute/search/sources/source.ts'
import { Postings, RowMatches } from '../../../../../node/extras/compute/search/store/postings.ts'
import { Shelf } from '../../../../../node/extras/compute/search/store/shelf.ts'
import { pack, Probe } from '../../../../../node/extras/compute/search/store/vectors.ts'
import { termsOfQuery } from '../../../../../node/extras/compute/search/text/terms.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const slice = async () => {}
const documents = new DocumentReader({ maxChars: 0 })
const { signal } = new AbortController()
const TOPICS = [/cat|kitten/, /car|engine/, /rain|storm/]
const vectorOf = (text: string) => Float32Array.of(...TOPICS.map((topic) => Number(topic.test(text))), 0.01)

describe('the search index', () => {
  let root: string
  beforeEach(async () => (root = await mkdtemp(join(tmpdir(), 'kairos-search-'))))
  afterEach(() => rm(root, { recursive: true, force: true }))

  async function shelfOf(name: string, files: Record<string, string> = {}, room = () => Infinity) {
    const shelf = new Shelf(join(root, name), new Semaphore(1))
    await shelf.open()
    for (const [path, text] of Object.entries(files)) {
      const draft = { group: '', path, kind: 'file', time: 0, stamp: '', name: path, label: path, cid: null, size: 0 }
      await put(
        shelf,
        { ...draft, bytes: Buffer.from(text) },
        { slice, room, documents, maxFileBytes: Infinity, signal },
      )
    }
    await shelf.flush(slice)
    return shelf
  }
  async function ranked(shelf: Shelf, query: string, { sightOf = (_item) => 'all', meaning = undefined } = {}) {
    const ranking = new Ranking({ terms: termsOfQuery(query), depth: 10, meaning })
    for (const segment of shelf.segments) ranking.scan({ segment, columns: await segment.columns(), sightOf })
    const hits = (await ranking.result(slice)).map(({ item, score, row, matched }) => ({
      path: item.path,
      score,
      row,
      matched,
    }))
    return { hits, ...ranking.counts }
  }
  const paths = async (...args: Parameters<typeof ranked>) => (await ranked(...args)).hits.map(({ path }) => path)
  const onDisk = async ({ directory }: Shelf) =>
    Buffer.concat(await Promise.all((await readdir(directory)).map((name) => readFile(join(directory, name)))))

  /** Embeds a shelf with a model that knows three topics, and refuses long texts. */
  async function embedded(shelf: Shelf, embedding = 'anywhere') {
    const calls = []
    async function embed(_name, texts, _signal, options) {
      calls.push(options)
      if (texts.some(({ length }) => length > 100)) throw new CodedError('E_MODEL_CONTEXT', 'too long')
      return texts.map(vectorOf)
    }
    const meaning = new Meaning({ load: async () => ({ embed }) }, undefined, undefined)
    meaning.model = { name: 'topics', id: 'topics' }
    const indexer = new Indexer(
      { shelf, embedding, isDue: () => false },
      { meaning, pace: new Pace(), engine: new Semaphore(1) },
    )
    indexer.wake()
    await indexer.stages[0].ended
    expect([indexer.failure, indexer.unembeddable]).to.deep.equal([undefined, undefined])
    return calls
  }
  const byMeaning = (query: string) => ({ meaning: { model: 'topics', probe: new Probe(vectorOf(query)) } })

  it('ranks rare words, short texts and names first, and finds the passage', async () => {
    const filler = 'common words '.repeat(200)
    const shelf = await shelfOf('a', { long: `${filler} rare`, short: 'common rare', plain: 'common', rare: 'common' })
    const { hits } = await ranked(shelf, 'rare common')
    expect(hits.map(({ path }) => path)).to.have.ordered.members(['short', 'rare', 'long', 'plain'])
    expect(hits[2].row).to.equal(4)
  })

  inFull.it('answers as if hidden items did not exist', async () => {
    const open = { a: 'cat storm', b: 'cat cat engine rain', c: 'kitten', d: 'kitten' }
    const hidden = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`x${at}`, 'cat '.repeat(at % 9)]))
    const [small, large] = [await shelfOf('small', open), await shelfOf('large', { ...hidden, ...open })]
    await Promise.all([small, large].map((shelf) => embedded(shelf)))
    const sightOf = ({ path }) => (path in open ? 'all' : 'none')
    for (const options of [{}, byMeaning('cat')])
      expect(await ranked(large, 'cat storm', { ...options, sightOf })).to.deep.equal(
        await ranked(small, 'cat storm', options),
      )
  })

  it('matches neither a hidden name nor a hidden text', async () => {
    const shelf = await shelfOf('a', { engine: 'cat' })
    await embedded(shelf)
    for (const [sight, hiddenWord, shownWord] of [
      ['text', 'engine', 'cat'],
      ['label', 'cat', 'engine'],
    ]) {
      const sightOf = () => sight
      expect(await paths(shelf, hiddenWord, { ...byMeaning(hiddenWord), sightOf })).to.deep.equal([])
      expect(await paths(shelf, shownWord, { sightOf })).to.deep.equal(['engine'])
    }
  })

  it('finds by meaning, also in a text that is too long for the model, and keeps the vectors', async () => {
    await embedded(await shelfOf('a', { pet: `kitten ${'purrs '.repeat(50)}`, road: 'engine', empty: '' }))
    const shelf = await shelfOf('a', { late: 'cat' })
    const { hits } = await ranked(shelf, 'cat', byMeaning('cat'))
    expect(hits.map(({ path, matched }) => `${path} ${matched}`)).to.deep.equal(['late text', 'pet meaning'])
  })

  it('embeds the text of a private folder only on this node', async () => {
    const calls = await embedded(await shelfOf('a', { diary: 'rain '.repeat(50), note: 'cat' }), 'here')
    expect(calls.map(({ isLocal }) => isLocal))
      .to.include(true)
      .and.not.include(false)
  })

  it('finds the rows of a term among terms that differ from it in one bit', () => {
    const terms = [-1, 0, 0x12345678].flatMap((term) => [
      term,
      ...Array.from({ length: 32 }, (_, at) => term ^ (1 << at)),
    ])
    for (const size of [1, 4, 37]) {
      const rows = Array.from({ length: size }, (_, row) => [...terms, ...terms].filter((_, at) => (at + row) % 3 > 0))
      const starts = Int32Array.from({ length: size + 1 }, (_, row) => rows.slice(0, row).flat().length)
      const [query, found] = [Int32Array.of(0x12345678, 77, -1, 0), new RowMatches()]
      new Postings(Int32Array.from(rows.flat()), starts).match(query, found)
      expect(rows.map((_, row) => [...found.numbers.subarray(found.bounds[row], found.bounds[row + 1])])).to.deep.equal(
        rows.map((row) => row.flatMap((term) => (query.includes(term) ? [query.indexOf(term)] : [])).sort()),
      )
    }
  })

  it('keeps the cosine of packed vectors', () => {
    const [a, b] = [1, 1.01].map((step) => Float32Array.from({ length: 381 }, (_, at) => Math.sin(at * step) ** 3))
    const dot = (x, y) => x.reduce((sum, value, at) => sum + value * y[at], 0)
    expect(new Probe(a).cosine(pack(b), 0)).to.be.closeTo(dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b)), 0.01)
  })

  it('erases removed and replaced text from the disk, and joins small segments', async () => {
    for (let at = 0; at < 5; at++) await shelfOf('a', { [`file${at}`]: `secret${at}` })
    const shelf = await shelfOf('a', { file0: 'public' })
    shelf.remove(shelf.get('', 'file1'))
    expect(await paths(shelf, 'secret0 secret1 secret2')).to.deep.equal(['file2'])
    await shelf.flush(slice)
    expect((await onDisk(shelf)).toString().match(/secret\d/g)).to.have.members(['secret2', 'secret3', 'secret4'])
    expect(shelf.segments.size).to.equal(1)
  })

  it('opens what a kill has left: an item in two segments, a torn file and an unfinished one', async () => {
    await shelfOf('old', { note: 'before' })
    const { directory } = await shelfOf('a', { note: 'after' })
    await copyFile(join(directory, '0'), join(directory, '10'))
    await copyFile(join(root, 'old', '0'), join(directory, '9'))
    await writeFile(join(directory, '11'), (await readFile(join(directory, '0'))).subarray(0, 30))
    await writeFile(join(directory, '12.new'), 'x')
    const shelf = await shelfOf('a')
    expect([await paths(shelf, 'before'), await paths(shelf, 'after')]).to.deep.equal([[], ['note']])
    expect(await readdir(directory)).to.have.length(1)
  })

  it('refuses an item for which it has no room', async () => {
    const shelf = await shelfOf('a', { small: 'word', large: 'word '.repeat(500) }, () => 2)
    expect(await paths(shelf, 'word')).to.deep.equal(['small'])
  })
})
