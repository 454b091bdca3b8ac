import { expect } from 'chai'
import { chooseNominalHz } from '../../../../node/sensing/phase/tracking/band.ts'
import { SignedEvents } from '../../../../node/sensing/coherence/signed-events.ts'
import { DeepMaster } from '../../../../node/sensing/signals/reference/deep-master.ts'
import { changedSettings, checkSettings } from '../../../../node/sensing/signals/settings.ts'
import { inFull } from '../../../helpers/in-full.ts'

describe('the list of signed events', () => {
  async function follow(events: object[], order = [...events.keys()], fetched: number[] = []) {
    const [stored, others] = [new Map(), new Map()]
    const store = {
      entries: ({ limit, reverse }) => (reverse ? [...stored].toReversed() : [...stored]).slice(0, limit),
      get: (key) => others.get(key),
      put: (key, value) => others.set(key, value),
      batch: async (writes) => writes.map(({ key, value }) => (value ? stored.set(key, value) : stored.delete(key))),
    }
    let listener
    const makeHeader = (height: number) => ({
      height,
      time: 10_000 * (height + 0.5),
      event: { nominalHz: 50, ...events[height] },
    })
    const chain = {
      startHeight: 0,
      state: { height: fetched.at(-1) ?? 0 },
      findHeader: (height: number) => (fetched.includes(height) ? makeHeader(height) : undefined),
      onFinal: (one) => (listener = one),
    }
    const list = new SignedEvents({ store: () => store, chain } as never, () => 'mains')
    for (const height of order) listener({ block: { header: makeHeader(height) } })
    return {
      heights: await Array.fromAsync(list.list(), ({ height }) => height),
      stored: stored.size,
      since: (await list.findCoverage())?.height,
    }
  }

  it('names one epoch for each event, and never a later one that says less', async () => {
    const { heights } = await follow([
      { startMs: 100, lowestHz: 49.9 },
      { startMs: 0, lowestHz: 49.4 },
      { startMs: 0, lowestHz: 49.4, endMs: 1500 },
      { startMs: 900, lowestHz: 49.8, endMs: 3000 },
      { startMs: 4000, lowestHz: 49.9 },
    ])
    expect(heights).to.eql([4, 2])
  })

  it('loses no nadir to a later overshoot, and no event to an end in the future', async () => {
    const { heights } = await follow([
      { startMs: 0, lowestHz: 49, highestHz: 50 },
      { startMs: 4000, lowestHz: 49.5, highestHz: 50.3, endMs: 8e15 },
      { startMs: 20_000, lowestHz: 49.9, highestHz: 50 },
    ])
    expect(heights).to.eql([2, 1, 0])
  })

  it('says from which epoch it is complete, and lists nothing twice if epochs come again', async () => {
    const events = [49, 49.5, 49.6, 49.7].map((lowestHz, at) => ({ startMs: 10_000 * at, lowestHz }))
    expect(await follow(events, [0, 1, 0, 1])).to.deep.include({ heights: [1, 0], since: undefined })
    expect(await follow(events, [0, 2, 3])).to.deep.include({ heights: [3, 2, 0], since: 2 })
  })

  it('has the epochs that arrived while the node was starting', async () => {
    const events = [0, 1, 2, 3].map((at) => ({ startMs: 10_000 * at }))
    expect(await follow(events, [3], [1, 2])).to.deep.include({ heights: [3, 2, 1], since: undefined })
    expect(await follow(events, [], [2, 3])).to.deep.include({ heights: [3, 2], since: 2 })
  })

  inFull.it('keeps the newest 10,000', async () => {
    const { heights, stored, since } = await follow(
      Array.from({ length: 10_003 }, (_, at) => ({ startMs: 10_000 * at })),
    )
    expect([heights[0], heights.at(-1), stored, since]).to.eql([10_002, 3, 10_000, 3])
  })
})

describe('the deep Master', () => {
  it('remembers an hour of one signal, and no more', () => {
    const [master, resumed] = [new DeepMaster(), new DeepMaster()]
    for (let second = 0; second < 7200; second += 10)
      master.add('mains', 1000 * second, Number(second >= 4500), second >= 5400)
    resumed.resume(master.save())
    expect(resumed.describe('mains', 7_199_000, 10)).to.include({ value: 0.75, lockedShare: 0.5, spanS: 3600 })
    expect([resumed.describe('other', 7_199_000, 10), resumed.describe('mains', 11e6, 10)]).to.eql([
      undefined,
      undefined,
    ])
  })
})

describe('the band of a rhythm', () => {
  const settings = (low: number, high: number, more = {}) => {
    const bandHz: [number, number] = [low, high]
    return { name: 'x', push: true, bandHz, rhythmHz: chooseNominalHz(bandHz), ...more }
  }

  it('is refused if it cannot be tracked, and ends with a new rhythm', () => {
    for (const [low, high] of [
      [0.7, 3],
      [0.1, 0.6],
      [8, 13],
      [45, 55],
    ])
      checkSettings(settings(low!, high!))
    expect(() => checkSettings(settings(0.1, 3))).to.throw('too wide')
    expect(() => checkSettings(settings(40, 70))).to.throw('only 10 %')
    expect(() => checkSettings(settings(0.7, 3, { rateHz: 5 }))).to.throw('cannot show')
    expect(changedSettings(settings(0.7, 3), { name: 'x', rhythmHz: 50 })).to.not.have.property('bandHz')
  })
})
