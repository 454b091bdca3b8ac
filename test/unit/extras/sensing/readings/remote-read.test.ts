import assert from 'node:assert/strict'
import { buffer } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { expect } from 'chai'
import { snappyCompress } from 'hyparquet-writer/src/snappy.js'
import { callerWithin } from '../../../../../node/base/host/member-limit.ts'
import { Budget, encodeAnswer } from '../../../../../node/extras/sensing/remote-read/answer.ts'
import { SourceFinder } from '../../../../../node/extras/sensing/remote-read/sources.ts'
import { decodeRequest } from '../../../../../node/extras/sensing/remote-read/wire.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { encodeRead } from '../../../../helpers/sensing/remote-read.ts'
import { siteAndCell } from '../../../../helpers/sensing/site-and-cell.ts'

const [START_MS, HOUR_MS] = [Date.UTC(2025, 0, 31, 23), 3_600_000]
const answer = async (queries, limits?) =>
  buffer(await encodeAnswer(queries, new Budget(), new AbortController().signal, limits))

/** Three rooms have the values 0 to 119, one a minute, across the end of a month. */
async function keepRooms() {
  const all = siteAndCell({ hasSeries: true })
  const values = Float64Array.from({ length: 120 }, (_, k) => k)
  const columns = { timesUs: values.map((k) => 1000 * (START_MS + 60_000 * k)), values }
  await all.handIn(new Map(['room=a', 'room=b', 'room=c'].map((room) => [room, columns])))
  const store = Object.assign(all.asker.store, { hurried: all.asker.store })
  const [asker, finder] = [
    { ...all.asker, store, caller: callerWithin(['readings.read'], 'guest') },
    new SourceFinder(),
  ]
  const find = (labels, minutes = 120) =>
    finder.find(asker, decodeRequest(encodeRead(labels, START_MS, START_MS + 60_000 * minutes))[0])
  return { ...all, find }
}

function request(type: number, value: string): Uint8Array {
  const query = new BinaryWriter().uint32(0x0a).fork().uint32(0x08).int64(-5).uint32(0x10).int64(1.8e12)
  query.uint32(0x1a).fork().uint32(0x08).uint32(type).uint32(0x12).string('room').uint32(0x1a).string(value).join()
  return snappyCompress(query.join().finish())
}

describe('remote read', () => {
  it('reads a span and the four kinds of matcher, whose patterns match whole values', () => {
    expect(decodeRequest(request(0, 'a'))[0]).to.include({ fromMs: -5, toMs: 1.8e12 })
    const matching = (type: number) =>
      ['a.', 'ab', 'abc'].filter(decodeRequest(request(type, 'a.'))[0].matchers[0].matches)
    expect([0, 1, 2, 3].map(matching)).to.deep.equal([['a.'], ['ab', 'abc'], ['a.', 'ab'], ['abc']])
  })

  it('refuses a request that is cut, too large or has a bad matcher', () => {
    for (const body of [request(0, 'a').subarray(0, 9), request(0, 'a'.repeat(3e5)), request(2, '('), request(4, 'a')])
      expect(() => decodeRequest(body)).to.throw('not a request of remote read')
  })

  inFull.it('sends the same answer if it does not fit into memory, and refuses one beyond its limits', async () => {
    const { find } = await keepRooms()
    const queries = [await find({ signal: 'heat' }), [], await find({ room: 'b' })]
    const [whole, limits] = [await answer(queries), { request: 480, series: 120, inMemory: 0 }]
    expect(whole.length).to.be.above(480 * 18)
    for (const inMemory of [0, 130, 250]) assert.deepEqual(await answer(queries, { ...limits, inMemory }), whole)
    for (const lower of [{ request: 479 }, { series: 119 }])
      await assert.rejects(answer(queries, { ...limits, ...lower }), { code: 'E_READINGS_SPAN' })
  })

  it('shares one budget among requests, and gets it back from those that are abandoned', async () => {
    const [queries, budget] = [[await (await keepRooms()).find({ signal: 'heat' })], new Budget(360)]
    const ends = [0, 1, 2].map(() => new AbortController())
    const bodies = []
    for (const { signal } of ends) bodies.push(await encodeAnswer(queries, budget, signal))
    for (let chunk = 0; chunk < 3; chunk++) await bodies[1].next()
    const last = buffer(bodies[2])
    await setImmediate()
    assert.deepEqual([budget.spare, budget.reloaded.used, budget.reloaded.waiting], [0, 360, 1])
    ends[1].abort()
    assert.deepEqual(await last, await buffer(bodies[0]))
    for (const end of ends) end.abort()
    assert.deepEqual([budget.spare, budget.reloaded.used], [360, 0])
  })

  it('has the same hourly sums before and after the readings expire', async () => {
    const { find, clock } = await keepRooms()
    const expected = { sum: [1770, 5370], count: [60, 60], min: [0, 60], max: [59, 119], mean: [29.5, 89.5] }
    for (const hours of [0, 24]) {
      clock.ms += hours * HOUR_MS
      for (const [name, values] of Object.entries(expected)) {
        const [source] = await find({ __name__: `heat:hourly_${name}` }, 61)
        const [run] = await Array.fromAsync(source.read((series) => series === 'room=b'))
        expect([...run.values, run.timesUs[1] / 1000]).to.deep.equal([...values, START_MS + HOUR_MS])
      }
    }
    assert.deepEqual(await answer([await find({ signal: 'heat' })]), await answer([[]]))
  })

  it('asks only the sites that a query needs, and misses a cell only for its signals', async () => {
    const { find, hooks, server } = await keepRooms()
    let asked = 0
    hooks.open = () => Promise.reject(new Error(`${++asked}`))
    for (const labels of [{ __name__: 'up' }, { site: 'attic' }, { site: 'cellar' }]) await find(labels)
    expect(asked).to.equal(1)
    server.roots = hooks.open
    expect(await find({ __name__: 'up' })).to.deep.equal([])
    await assert.rejects(find({ __name__: 'heat' }), /did not answer: alpha/)
  })

  it('writes the labels of a series in order, and then its samples', async () => {
    const source = {
      label: () => new Map(Object.entries({ b: '2', a: '1' })),
      read: () => [{ timesUs: [300_000, 300_001], values: [2, 1] }],
    }
    expect((await answer([[source]])).toString('hex')).to.equal(
      ['22fc21000000', '0a200a1e', '0a060a0161120131', '0a060a0162120132', '120c09000000000000f03f10ac02'].join(''),
    )
  })
})
