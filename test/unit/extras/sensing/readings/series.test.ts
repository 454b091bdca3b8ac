import assert from 'node:assert/strict'
import { text } from 'node:stream/consumers'
import { parquetReadObjects } from 'hyparquet'
import { zstdDecompressSync } from 'node:zlib'
import { callerWithin } from '../../../../../node/base/host/member-limit.ts'
import { lengthenAll } from '../../../../../node/extras/sensing/readings/cell/amend.ts'
import { exportOf } from '../../../../../node/extras/sensing/readings/export/answer.ts'
import { joined, sliced } from '../../../../../node/extras/sensing/readings/format/columns.ts'
import { mapped } from '../../../../../node/extras/sensing/readings/format/table.ts'
import { blocksOf } from '../../../../../node/extras/sensing/readings/format/tree.ts'
import { chartOf } from '../../../../../node/extras/sensing/readings/past/chart.ts'
import { select } from '../../../../../node/extras/sensing/readings/past/select.ts'
import { siteContents } from '../../../../../node/extras/sensing/readings/proof/contents.ts'
import { demandSelection, mayReadSeries } from '../../../../../node/extras/sensing/readings/rights.ts'
import { readTable, writeSegment } from '../../../../../node/extras/sensing/readings/segments.ts'
import { SeriesList } from '../../../../../node/extras/sensing/readings/site/series-list.ts'
import { matcherOf, seriesKey, tagsOf } from '../../../../../protocols/readings/series.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { NEVER, siteAndCell } from '../../../../helpers/sensing/site-and-cell.ts'
import { Fuse, MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'

const [MINUTE_US, HOUR_US, DAY_MS] = [60e6, 3.6e9, 86_400_000]
const START_US = 1000 * Date.parse('2025-10-25T00:00Z')
const ROOMS = ['room=attic', 'room=hall', 'room=kitchen']

function readings(length: number, fromUs = START_US, stepUs = MINUTE_US, of = (k: number) => k % 60) {
  const column = (make) => Float64Array.from({ length }, (_, k) => make(k))
  return { timesUs: column((k) => fromUs + k * stepUs), values: column(of) }
}
const inRooms = (columns) => new Map(ROOMS.map((room) => [room, columns]))
const hour = (at: number) => readings(60, START_US + at * HOUR_US)
const span = (fromH: number, toH: number, where = []) => ({
  fromUs: START_US + fromH * HOUR_US,
  toUs: START_US + toH * HOUR_US,
  where,
})

function mesh(terms = {}) {
  const all = siteAndCell(terms)
  const { asker, server, id, record, pins } = all
  return {
    ...all,
    segments: () => pins().filter((cid) => cid.startsWith('bafk')).length,
    erase: async (erasing) => (await server.amender.prepare(id, erasing, NEVER))(),
    lengthen: (keepS) => lengthenAll((fromUs) => server.amender.lengthen(id, keepS, fromUs, NEVER)),
    rows: async (params) =>
      (await text(await exportOf(asker, { name: 'heat', format: 'csv', ...params }))).split('\n').slice(1, -1),
    async expectOnlyNeededPins() {
      const { cid, root, amendments } = await record()
      const signed = await asker.store.root('alpha', cid, NEVER)
      const index = await blocksOf([...root.entries, ...signed.entries], (one) =>
        asker.store.entries('alpha', one, NEVER),
      )
      const live = await Array.fromAsync(asker.store.segmentsIn(root, { fromUs: 0, toUs: Infinity }, NEVER))
      const needed = new Set([cid, amendments?.cid ?? cid, ...index, ...live.map((entry) => entry.cid)])
      assert.deepEqual(pins().sort(), [...needed].sort())
    },
  }
}

describe('the name of a series', () => {
  it('keeps any tags apart, and is selected only by a whole tag', () => {
    const tags = new Map([
      ['a,b', 'c=d\\'],
      ['room', 'x,room=hall'],
    ])
    const name = seriesKey([...tags].toReversed())
    assert.deepEqual(tagsOf(name), tags)
    const selections = [{ 'a,b': 'c=d\\' }, { series: name }, { room: 'hall' }, { room: 'x' }]
    assert.deepEqual(
      selections.map((where) => matcherOf(where)(name)),
      [true, true, false, false],
    )
  })

  it('is covered by a right for one of its tags', () => {
    const caller = callerWithin(['readings.read:home/room=hall/'], 'guest')
    const may = (series) => mayReadSeries(caller, 'home', series)
    assert.deepEqual(['field=t,room=hall', 'room=hall2', 'room\\=hall/x=y', ''].map(may), [true, false, false, false])
    demandSelection(caller, 'readings.read', { name: 'home', where: { field: 't', room: 'hall' } })
    for (const where of [undefined, {}, { field: 't' }, { series: 'room=attic' }])
      assert.throws(() => demandSelection(caller, 'readings.read', { name: 'home', where }), { code: 'E_FORBIDDEN' })
  })

  it('is covered by a right for a topic, and by one for the topics above it only if that ends in a slash', () => {
    const topics = ['hall', 'hall/door', 'hall,a', 'halls'].map((topic) => seriesKey([['topic', topic]]))
    const covered = (right) => topics.map((one) => mayReadSeries(callerWithin([right], 'guest'), 'home', one))
    assert.deepEqual(covered('readings.read:home/topic=hall,'), [true, false, false, false])
    assert.deepEqual(covered('readings.read:home/topic=hall/'), [true, true, false, false])
  })

  it('is refused beyond the limit, also after a restart, until another has been silent for a month', async () => {
    const [store, clock] = [new MemorySublevel(new Map(), new Fuse()), { ms: 1.8e12 }]
    const [first, second] = [0, 1].map(() => new SeriesList(store, 'home', 2, () => clock.ms))
    assert.deepEqual([first.admit('a=1'), first.admit('ä=2')], [undefined, undefined])
    await first.save()
    await second.open()
    assert.match(second.admit('a=3'), /"a=3" is refused.* limit of 2 series/)
    assert.match(second.admit('a=\n'), /control character/)
    assert.equal(second.admit('ä=2'), undefined)
    clock.ms += 32 * DAY_MS
    assert.equal(second.admit('a=3'), undefined)
  })
})

describe('a segment of series', () => {
  inFull.it('reads back bit for bit across row groups, also with a general reader', async () => {
    const table = new Map([
      ['a=1', readings(16_000, START_US, 1_000_003, Math.sin)],
      ['a=2', readings(1, START_US - 1, 1, () => -0)],
      ['a=3', readings(500, START_US + 5, 7)],
    ])
    const bytes = writeSegment(table, 'home/site')
    assert.deepEqual(readTable(bytes), table)
    assert.deepEqual(readTable(bytes, matcherOf({ a: '3' })), new Map([['a=3', table.get('a=3')]]))
    const compressors = { ZSTD: (page) => zstdDecompressSync(page) }
    const rows = await parquetReadObjects({ file: bytes.buffer, compressors, rowStart: 16_500 })
    assert.deepEqual(
      rows.map(({ series, value }) => [series, value]),
      [['a=3', 499 % 60]],
    )
  })

  inFull.it('takes the later readings of its day, until it is sealed', async () => {
    const { handIn, clock, collect, segments, server, id, read, expectOnlyNeededPins } = mesh({
      hasSeries: true,
      keepS: 1e7,
    })
    for (let at = 0; at < 6; at++) {
      await handIn(inRooms(joined([hour(at), hour(0)])))
      if (at === 3) assert.equal(segments(), 1)
      if (at === 3) await server.amender.seal(id, NEVER)
      clock.ms += 3_600_000
      collect()
    }
    assert.equal(segments(), 2)
    assert.deepEqual(await read(matcherOf({ room: 'hall' })), readings(360))
    await expectOnlyNeededPins()
  })

  it('is not merged for longer than an eighth of its time', async () => {
    const { handIn, clock, segments } = mesh({ hasSeries: true })
    await handIn(inRooms(hour(0)))
    clock.ms += DAY_MS / 8
    await handIn(inRooms(hour(1)))
    assert.equal(segments(), 2)
  })

  it('cannot be replaced by one that lacks a reading', async () => {
    const { handIn, hooks } = mesh({ hasSeries: true })
    await handIn(inRooms(hour(0)))
    const bytes = writeSegment(inRooms(sliced(readings(120), 1)), 'any')
    hooks.change = async (request) => ({ ...request, segments: [{ ...request.segments[0], bytes }] })
    await assert.rejects(handIn(inRooms(hour(1))), /lacks readings/)
  })

  it('cannot be merged twice, which would give its room back twice', async () => {
    const { handIn, hooks } = mesh({ hasSeries: true })
    await handIn(inRooms(hour(0)))
    hooks.change = async (request) => ({ ...request, segments: [request.segments[0], request.segments[0]] })
    await assert.rejects(handIn(inRooms(hour(1))), /merges a segment twice/)
  })

  it('is merged once if the answer to its commit is lost', async () => {
    const { handIn, hooks, count, collect, read, expectOnlyNeededPins } = mesh({ hasSeries: true })
    await handIn(inRooms(hour(0)))
    hooks.afterCommit = () => Promise.reject(new CodedError('E_PEER_UNREACHABLE', 'lost'))
    await assert.rejects(handIn(inRooms(hour(1))), /lost/)
    hooks.afterCommit = () => undefined
    collect()
    await handIn(inRooms(readings(120, START_US + HOUR_US)))
    assert.deepEqual([await count(), (await read(matcherOf({ room: 'hall' }))).timesUs], [540, readings(180).timesUs])
    await expectOnlyNeededPins()
  })

  it('is exported and drawn by its tags, and a tag that matches nothing is refused', async () => {
    const { handIn, rows, asker } = mesh({ hasSeries: true })
    await handIn(mapped(inRooms(hour(0)), (columns, room) => sliced(columns, room.length)))
    assert.deepEqual(await rows({ where: { room: 'hall' }, stepS: 3600 }), [
      '2025-10-25T00:00:00.000000Z,"cellar","room=hall",34,9,59,51',
    ])
    for (const points of [1, 600]) {
      const { sites } = await chartOf(asker, await select(asker, { name: 'heat' }), { points })
      const counts = sites.map((site) => [site.series, site.points.reduce((sum, { count }) => sum + count, 0)])
      assert.deepEqual(
        counts,
        ROOMS.map((room) => [room, 60 - room.length]),
      )
    }
    await assert.rejects(rows({ where: { room: 'hal' } }), /has no series with room=hal/)
  })
})

describe('an erasure', () => {
  it('removes a span of one series and its sums, and the span can be filled again', async () => {
    const { handIn, erase, collect, read, count, rows, clock, expectOnlyNeededPins } = mesh({ hasSeries: true })
    await handIn(inRooms(readings(180)))
    assert.equal((await erase(span(0.5, 2, [['room', 'hall']]))).readings, 90)
    collect()
    assert.deepEqual([(await read(matcherOf({ room: 'hall' }))).values.length, await count()], [90, 450])
    await handIn(inRooms(hour(1)))
    assert.equal(await count(), 510)
    await expectOnlyNeededPins()
    clock.ms += DAY_MS
    assert.deepEqual(
      (await rows({ where: { room: 'hall' }, stepS: 3600 })).map((row) => row.split(',').at(-1)),
      ['30', '60', '60'],
    )
  })

  it('takes as many batches as it needs, and frees the room', async () => {
    const { handIn, erase, read, usedBytes, blocks, collect, expectOnlyNeededPins } = mesh()
    const monthly = readings(30, START_US - 1000 * 1000 * DAY_MS, 31_000 * DAY_MS)
    await handIn(monthly)
    const before = await usedBytes()
    assert.equal((await erase({ fromUs: monthly.timesUs[1], toUs: START_US, where: [] })).readings, 29)
    collect()
    assert.deepEqual(await read(), sliced(monthly, 0, 1))
    assert.equal([...blocks.keys()].filter((cid) => cid.startsWith('bafk')).length, 1)
    assert.ok((await usedBytes()) < before - 29_000)
    await expectOnlyNeededPins()
  })

  it('takes readings from the future too if it has no end', async () => {
    const { handIn, server, id } = mesh()
    await handIn(hour(0))
    assert.equal((await (await server.amender.prepare(id, span(0, 0.5), NEVER, true))()).readings, 60)
  })

  it('leaves no trace if it finds nothing', async () => {
    const { handIn, erase, record } = mesh()
    await handIn(hour(0))
    assert.equal((await erase(span(0.001, 0.002))).readings, 0)
    assert.deepEqual((await record()).amendments.erasures, [])
  })

  it('is never read past, even if the block of the amendments is lost', async () => {
    const { handIn, erase, record, blocks, asker } = mesh()
    await handIn(hour(0))
    await erase(span(0, 0.5))
    const { amendments } = await record()
    blocks.delete(amendments.cid)
    // This pushes the block out of the reader's cache.
    asker.store.remember('other', new Uint8Array(2 ** 21))
    const { sites, silentCells } = await asker.store.records('heat', NEVER)
    assert.deepEqual([sites, silentCells], [[], ['alpha']])
  })

  inFull.it(
    'leaves the other series under the signature of the site, and a series that is gone can still be selected',
    async () => {
      const { handIn, erase, record, asker, rows } = mesh({ hasSeries: true })
      await handIn(inRooms(hour(0)))
      await erase(span(0, 0.5, [['room', 'hall']]))
      await erase(span(0, 1, [['series', 'room=attic']]))
      const { cid, amendments } = await record()
      const root = await asker.store.root('alpha', cid, NEVER)
      async function shown(room, given = amendments) {
        const get = (one) => asker.store.entries('alpha', one, NEVER)
        const { segments, erasures } = await siteContents(
          { root, amendments: given },
          { ...span(0, 1), where: { room } },
          get,
        )
        return [segments.map(({ isRewritten = false }) => isRewritten), erasures.map((one) => one.readings)]
      }
      assert.deepEqual(await shown('kitchen'), [[false], []])
      assert.deepEqual(await shown('hall'), [[true], [30]])
      assert.deepEqual(await shown('attic'), [[], [60]])
      assert.deepEqual(await shown('kitchen', { ...amendments, entries: [] }), [[], [30, 60]], 'no loss is hidden')
      assert.deepEqual(await rows({ where: { room: 'attic' } }), [])
    },
  )

  it('removes expired sums only as a whole', async () => {
    const { handIn, erase, clock, count } = mesh()
    await handIn(readings(180))
    clock.ms += DAY_MS
    await assert.rejects(erase(span(1.5, 2)), {
      code: 'E_READINGS_EXPIRED',
      hint: /--from 2025-10-25T01:00:00Z --to 2025-10-25T02/,
    })
    await erase(span(1, 2))
    assert.equal(await count(), 120)
    await handIn(hour(1))
    assert.equal(await count(), 180, 'a correction is no repeat')
  })

  it('shows in a proof, which refuses a segment that is left out without one', async () => {
    const { handIn, erase, record, asker } = mesh()
    for (const at of [0, 1]) await handIn(hour(at))
    await erase(span(0, 0.5))
    const { cid, amendments } = await record()
    const root = await asker.store.root('alpha', cid, NEVER)
    const contents = (given) =>
      siteContents({ root, amendments: given }, { ...span(0, 2), where: {} }, (one) =>
        asker.store.entries('alpha', one, NEVER),
      )
    const { segments, erasures } = await contents(amendments)
    assert.deepEqual([segments.map(({ isRewritten }) => isRewritten), erasures.length], [[true, undefined], 1])
    await assert.rejects(contents({ ...amendments, entries: [] }), /without erasing it/)
  })
})

describe('a longer time', () => {
  inFull.it('fits its batches into commands, with the longest name and two hosts', async () => {
    const { handIn, lengthen } = mesh({ signal: 'x'.repeat(64), hosts: ['b'.repeat(32), 'c'.repeat(32)] })
    for (let at = 0; at < 60; at++) await handIn(readings(1, START_US + at * MINUTE_US))
    assert.equal(await lengthen(3 * 86_400), 60)
  })

  it('applies once to what is kept, counted from its hand-in', async () => {
    const { handIn, lengthen, clock, read, collect, expectOnlyNeededPins } = mesh()
    await handIn(hour(0))
    clock.ms += DAY_MS / 2
    assert.deepEqual([await lengthen(3 * 86_400), await lengthen(3 * 86_400), await lengthen(86_400)], [1, 0, 0])
    await handIn(hour(30))
    await expectOnlyNeededPins()
    collect()
    clock.ms += 2.5 * DAY_MS - 1
    assert.deepEqual(await read(), hour(0))
    clock.ms += 1
    assert.equal((await read()).values.length, 0)
  })
})

describe('an export in steps', () => {
  async function halfExpired() {
    const all = mesh()
    await all.handIn(readings(90))
    all.clock.ms += DAY_MS
    await all.handIn(sliced(readings(180), 90))
    return all
  }
  const sums = (rows) => rows.map((row) => row.slice(11, 16) + row.slice(36))

  it('counts the readings that have expired, once even if they came again', async () => {
    const { rows, handIn } = await halfExpired()
    const expected = ['00:00', '01:00', '02:00'].map((time) => `${time},29.5,0,59,60`)
    assert.deepEqual(sums(await rows({ stepS: 3600, from: 0 })), expected)
    await handIn(readings(180))
    assert.deepEqual(sums(await rows({ stepS: 3600 })), expected)
  })

  it('gives no row for a step that the sums do not fit, and says so', async () => {
    const { rows } = await halfExpired()
    await assert.rejects(rows({ stepS: 1200, from: 0 }), { code: 'E_READINGS_PARTIAL' })
    await assert.rejects(rows({ stepS: 1200, strict: true }), { code: 'E_READINGS_EXPIRED' })
    assert.equal(sums(await rows({ stepS: 1200 }))[0], '01:40,49.5,40,59,20')
  })

  it('follows the days of a zone, one of which has 25 hours', async () => {
    const { rows, handIn } = mesh()
    await handIn(readings(72, START_US, HOUR_US))
    const days = (await rows({ stepS: 86_400, zone: 'Europe/Berlin' })).map(
      (row) => `${row.slice(8, 13)} ${row.split(',').at(-1)}`,
    )
    assert.deepEqual(days, ['24T22 22', '25T22 25', '26T23 24', '27T23 1'])
  })
})
