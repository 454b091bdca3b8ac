import { expect } from 'chai'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/index.ts'
import { comparisonText } from '../../../../node/sensing/signals/comparison-text.ts'
import { meanFrequency } from '../../../../node/sensing/signals/frequency.ts'
import { readingOf } from '../../../../node/sensing/signals/reference/rules.ts'
import { resumeSlots, saveSlots } from '../../../../node/sensing/signals/reference/saved.ts'
import { steadiest } from '../../../../node/sensing/signals/reference/steady.ts'
import { MeshView } from '../../../../node/sensing/signals/reference/view.ts'
import { SlotSeries } from '../../../../node/sensing/signals/sites.ts'
import { compareSites } from '../../../../node/sensing/signals/compare.ts'
import { START_S } from '../../../helpers/sensing/signal-sites.ts'
import { driftingMains, SHAPE, shifted, slotAt } from '../../../helpers/sensing/virtual-grid.ts'

const mains = driftingMains(mulberry32(7))

function seriesOf(grid = mains, from = 0, to = 60, series = new SlotSeries(SHAPE)): SlotSeries {
  for (let slot = from; slot < to; slot++) series.add(slotAt(slot, grid(slot)))
  return series
}

const other = (weight: number, series = seriesOf()) => ({ weight, offers: [series] })
const tOf = (ownWeight: number, ...others) => readingOf(seriesOf(), { ownWeight, others }).emissary

describe('the T of a site against the mesh', () => {
  it('needs two thirds of the weight, inclusive', () => {
    expect(tOf(1 / 3, other(1 / 3))).to.be.closeTo(1, 1e-9)
    expect(tOf(1 / 3, other(0.33))).to.equal(0)
  })

  it('needs another site, even if the site itself has all the weight', () => {
    expect(tOf(1)).to.equal(0)
    expect(tOf(0.9, other(0.1, seriesOf(shifted(mains, 0, 0.1))))).to.equal(0)
    expect(tOf(0.9, other(0.1))).to.be.closeTo(1, 1e-9)
  })

  it('counts neither a site with few slots nor one whose slots ended over a minute ago', () => {
    expect(tOf(0.5, other(0.5, seriesOf(mains, 40)))).to.equal(0)
    const others = [other(0.5, seriesOf(mains, 0, 60))]
    expect(readingOf(seriesOf(mains, 0, 120), { ownWeight: 0.5, others }).emissary).to.be.above(0.99)
    expect(readingOf(seriesOf(mains, 0, 125), { ownWeight: 0.5, others }).emissary).to.equal(0)
  })

  it('needs a new common slot after a long pause, however many earlier ones there are', () => {
    const [own, peer] = [seriesOf(mains, 75, 76, seriesOf()), seriesOf(mains, 73, 75, seriesOf())]
    const t = () => readingOf(own, { ownWeight: 0.5, others: [other(0.5, peer)] }).emissary
    expect(t()).to.equal(0)
    seriesOf(mains, 75, 76, peer)
    expect(t()).to.be.above(0.99)
  })

  it('does not lock after a pause with a site that has sent no slot since', () => {
    const others = [other(0.5, seriesOf())]
    expect(readingOf(seriesOf(mains, 100, 101, seriesOf()), { ownWeight: 0.5, others }).emissary).to.equal(0)
  })

  for (const isLarge of [false, true])
    it(`gives no weight to silent sites once their cell has removed them, in a ${isLarge ? 'large' : 'small'} mesh`, () => {
      const feeds = [0, 1, 2, 3].map((at) => ({ peerId: `${at}`, series: seriesOf(), isStalled: at > 1, counts: true }))
      const tAmong = (sites: number): number => {
        const view = new MeshView({
          self: { peerId: '0', cell: 'own' },
          cells: () => [{ name: 'own', weight: 1, sites, members: [] }],
          feeds: () => new Map([['own', feeds]]),
          isLarge: () => isLarge,
          now: () => 0,
        })
        return readingOf(feeds[0]!.series, view.othersOf('0', SHAPE)).emissary
      }
      expect([tAmong(0), tAmong(4)]).to.eql([0, 0])
      expect(tAmong(2)).to.be.above(0.99)
    })

  for (const [trick, until, resumes] of [
    ['has only one slot in common with the others', 0, 127],
    ['leaves out the latest slots', 70, 128],
  ] as const)
    it(`does not let a liar stand for its cell who ${trick}`, () => {
      const random = mulberry32(1)
      const noisy = () => seriesOf((slot) => mains(slot) + random() / 50, 0, 128)
      const lie = seriesOf(mains, resumes, resumes + 45, seriesOf(mains, 0, until))
      const all = [lie, noisy(), noisy(), noisy()]
      const sites = all.map((series, at) => ({ peerId: `${at}`, series, isStalled: false, counts: true }))
      expect(steadiest(sites, []).map(({ peerId }) => peerId))
        .to.have.length(2)
        .and.not.include('0')
    })

  it('gives a cell no more than its weight, however many sites it has, and gives a stalled site nothing', () => {
    const feed = (peerId, more = {}) => ({ peerId, series: seriesOf(), isStalled: false, counts: true, ...more })
    const slower = new SlotSeries({ ...SHAPE, slotUs: 2e6 })
    const feeds = new Map([
      ['own', [feed('self'), feed('stalled', { isStalled: true }), feed('slower', { series: slower })]],
      ['crowd', Array.from({ length: 10 }, (_, at) => feed(`crowd-${at}`))],
      ['no operator', [feed('stranger')]],
    ])
    const cells = () => [
      { name: 'own', weight: 0.8, sites: 4, members: [] },
      { name: 'crowd', weight: 0.2, sites: 1, members: [] },
    ]
    const init = {
      self: { peerId: 'self', cell: 'own' },
      cells,
      feeds: () => feeds,
      isLarge: () => false,
      now: () => 0,
    }
    const { ownWeight, others } = new MeshView(init).othersOf('self', SHAPE)
    expect(ownWeight).to.equal(0.2)
    expect(others.map(({ weight }) => weight)).to.eql(Array.from({ length: 10 }, () => 0.02))
  })

  it('goes on from saved slots after a pause, but not from those of another signal or of the future', () => {
    const saved = saveSlots('mains', seriesOf(), new Map([['peer', seriesOf()]]))
    const own = seriesOf(mains, 70, 72)
    const peer = seriesOf(mains, 70, 72, resumeSlots(saved, 'mains', own, 1000 * (START_S + 72)).get('peer'))
    expect(own.newest!.number).to.equal(START_S + 71)
    expect(readingOf(own, { ownWeight: 0.5, others: [other(0.5, peer)] }).master).to.be.above(0.99)
    for (const [bytes, name, nowMs] of [
      [saved, 'heat', Infinity],
      [saved, 'mains', 0],
      [saved.subarray(9), 'mains', Infinity],
    ] as const) {
      const fresh = new SlotSeries(SHAPE)
      resumeSlots(bytes, name, fresh, nowMs)
      expect(fresh.slots.size).to.equal(0)
    }
  })
})

describe('the frequency of a site', () => {
  it('is the mean over the slots that it names, within 1 mHz while the mains drifts and falls', () => {
    const [series, falling] = [seriesOf(), shifted(mains, 200, -0.2, 10)]
    for (let slot = 60; slot < 400; slot++) {
      const { hz, fromMs, toMs } = meanFrequency(seriesOf(falling, slot, slot + 1, series))!
      const [from, to] = [fromMs / 1000 - START_S, toMs / 1000 - START_S]
      expect([from, to]).to.eql([slot - 19, slot])
      expect(hz).to.be.closeTo(50 + (falling(to) - falling(from)) / 19, 0.001)
    }
  })

  it('bridges lost slots, also far from the nominal frequency', () => {
    const series = seriesOf((slot) => -0.4 * slot)
    for (const lost of [58, 50, 49, 44]) series.slots.delete(START_S + lost)
    expect(meanFrequency(series)!.hz).to.be.closeTo(49.6, 1e-6)
  })

  it('follows a coarse measure beyond half a cycle a slot', () => {
    expect(
      meanFrequency(
        seriesOf((slot) => -0.8 * slot),
        49.3,
      )!.hz,
    ).to.be.closeTo(49.2, 1e-6)
  })

  it('is unknown across a jump of the phase', () => {
    expect(meanFrequency(seriesOf((slot) => mains(slot) + (slot > 50 ? 0.3 : 0)))).to.equal(null)
  })

  it('is not blamed for a missing lock while the mesh is the reference', () => {
    const standing = { state: 'off-rhythm', leftS: null, frequencyHz: 50.02 } as const
    const compared = compareSites('mains', [{ ...seriesOf(), peerId: 'a', name: 'a', isOwn: true, standing }])
    const text = comparisonText({ ...compared, chainReference: 'mesh', input: null }, undefined)
    expect(text).to.include('chain: steady, but not in step with two thirds of the weight')
  })

  it('is told apart for two grids of two sites each', () => {
    const site = (name, offsetHz) => {
      const standing = { state: 'off-rhythm', leftS: null, frequencyHz: 50 + offsetHz } as const
      return { ...seriesOf((slot) => offsetHz * slot), peerId: name, name, isOwn: false, standing }
    }
    const textOf = (...sites) => comparisonText({ ...compareSites('mains', sites), input: null }, undefined)
    const text = textOf(site('a', 0.02), site('b', 0.12), site('c', 0.021), site('d', 0.12))
    expect(text).to.include('measured 50.02 Hz (a, c)\n').and.include('measured 50.12 Hz (b, d)\n')
    expect(text).to.match(/^together: 0\.\d+ \(4 of 4 sites\), with a at 50\.02 Hz/)
    expect(textOf(site('a', 0.02), site('c', 0.021))).to.match(/^together: .* \(2 of 2 sites\), at 50\.02 Hz/)
  })

  it('is shown for each site, and an island has no lag', () => {
    const site = (name, grid) => ({ ...seriesOf(grid), peerId: name, name, isOwn: false })
    const sites = [
      site('a', (slot) => 0.02 * slot),
      site('b', (slot) => 0.02 * slot - 0.25),
      site('c', (slot) => 0.03 * slot),
    ]
    const text = comparisonText({ ...compareSites('mains', sites), input: null }, undefined)
    expect(text).to.match(/\nb +90\.0° ± 8°, 5\.0 ms +1\.000 +50\.0200 Hz /)
    expect(text).to.match(/\nc +- +0\.\d+ +50\.0300 Hz /)
    expect(text).to.include('at a from 2027-01-15T08:00:40Z to 2027-01-15T08:00:59Z')
  })
})
