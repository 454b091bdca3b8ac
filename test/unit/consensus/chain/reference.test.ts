import { expect } from 'chai'
import { headerCodec, MAX_HEADER_BYTES, ReportPool, stateCodec } from '../../../../consensus/chain/index.ts'
import { isDistinct, valueJudge } from '../../../../consensus/chain/pace.ts'
import { isThin, thinned } from '../../../../consensus/chain/thin-block.ts'
import { buildExport } from '../../../../consensus/light/build-export.ts'
import { decodeExport, encodeExport } from '../../../../consensus/light/file.ts'
import { verifyExport } from '../../../../consensus/light/index.ts'
import { readHeader } from '../../../../consensus/light/wire.ts'
import { verifyEpochFile } from '../../../../node/mesh/chain/epochs/epoch-file.ts'
import { epochText } from '../../../../node/mesh/chain/text.ts'
import { chainFacts } from '../../../../node/extras/ops/watch/chain-facts.ts'
import { compared, ComparedMesh, MAINS, ONE, type Said } from './compared-mesh.ts'
import { altered, CREATED, TestNode } from './mesh.ts'

const FOUR = { a: 1, b: 1, c: 1, d: 1 }
const PLAIN: Said = { t: [ONE, 0] }
const READY: Said = { t: [ONE / 2, 0], reference: 'oscillator' }
const WARMING: Said = { ...compared(0), isWarming: true }
const IN_STEP = compared(0.99, 30)
const times = <T>(count: number, one: T): T[] => Array.from({ length: count }, () => one)
const trustOf = ({ mesh }: ComparedMesh) => ({ mesh, now: CREATED + 600_000 })

for (const version of [2, 3] as const)
  describe(`the reference of a chain ${version === 3 ? 'with' : 'without'} summaries`, () => {
    const meshOf = (reference: 'auto' | 'mesh', sizes: Record<string, number> = FOUR) =>
      new ComparedMesh(sizes, version).setPolicy({ reference })

    it('leaves no trace before the motion, and takes no report that names one', () => {
      const mesh = new ComparedMesh(FOUR, version)
      expect(mesh.hearing(...times(4, PLAIN))).to.not.have.any.keys('reference', 'frequency', 'dissent')
      expect(mesh.state).to.not.have.any.keys('reference', 'version')
      const [early] = mesh.envelopes([READY])
      expect(new ReportPool(mesh.state, mesh.ports.openReport).put(early!)).to.equal('E_REPORT_EPOCH')
      const before = mesh.state
      mesh.state = { ...before, version: 5 }
      const named = mesh.extension(mesh.validators[0]!, { holds: () => [early!] })
      mesh.state = before
      mesh.extension = () => named
      mesh.advance()
      expect(mesh.check(mesh.build().block)).to.equal('E_EPOCH_REPORT')
    })

    it('turns to the mesh when all sites that report can compare one rhythm', () => {
      const mesh = meshOf('auto')
      expect(stateCodec.decode(stateCodec.encode(mesh.state)).version).to.equal(5)
      for (const last of [PLAIN, { ...READY, omega: 2 * MAINS }])
        expect(mesh.hearing(READY, READY, READY, last).reference!.next).to.equal('oscillator')
      expect(mesh.hearing(READY, READY).reference!.next).to.equal('oscillator')
      const { reference, t } = mesh.hearing(READY, READY, READY)
      expect([reference, t]).to.deep.equal([{ used: 'oscillator', next: 'mesh' }, [(3 * ONE) / 8, 0]])
      expect(mesh.hearing(...times(4, IN_STEP)).reference).to.deep.equal({ used: 'mesh', next: 'mesh' })
    })

    it('returns to the oscillator for a third of the weight or a lone site, and not for one site of four or for silence', () => {
      const mesh = meshOf('auto')
      mesh.hearing(...times(4, READY))
      const { reference, decision } = mesh.hearing(IN_STEP, IN_STEP, IN_STEP, PLAIN)
      expect([reference!.next, decision.collapsed]).to.deep.equal(['mesh', true])
      expect(mesh.hearing().reference!.next).to.equal('mesh')
      expect(mesh.hearing(IN_STEP, IN_STEP, PLAIN, PLAIN).reference!.next).to.equal('oscillator')

      const lone = meshOf('auto', { a: 1 })
      expect(lone.hearing(READY).reference!.next).to.equal('oscillator')
      lone.setPolicy({ reference: 'mesh' }).setPolicy({ reference: 'auto' })
      expect(lone.hearing(compared(0)).reference!.next).to.equal('oscillator')
    })

    it('never adds T of different references', () => {
      const { t, decision } = meshOf('mesh').hearing(compared(1, 0), compared(1, 0), PLAIN, { ...READY, t: [ONE, 0] })
      expect([t, decision.collapsed]).to.deep.equal([[ONE / 2, 0], false])
      const header = meshOf('auto').hearing(PLAIN, PLAIN, compared(1, 0), compared(1, 0))
      expect([header.t, header.decision.collapsed]).to.deep.equal([[ONE / 2, 0], false])
    })

    it('signs the median frequency with its slots, which a liar can move only between those of the honest sites', () => {
      const mesh = meshOf('mesh')
      const honest = [compared(0.99, 30), compared(0.99, 31, CREATED + 1000), compared(0.99, 32)]
      const agreed = (lie: Said) => mesh.hearing(...honest, lie).frequency
      const during = (toMs: number) => ({ nominalHz: 50, fromMs: toMs - 20_000, toMs })
      expect(agreed(compared(1, 40_000))).to.deep.equal({ hz: 50.031, ...during(CREATED + 1000) })
      expect(agreed(compared(1, -40_000))).to.deep.equal({ hz: 50.03, ...during(CREATED) })
      expect(agreed(compared(1, 30.5, 5000))).to.deep.equal({ hz: 50.0305, ...during(CREATED) })
      expect(mesh.hearing(compared(1), compared(1), IN_STEP, compared(1, -900))).to.not.have.property('frequency')
      expect(mesh.hearing(IN_STEP, IN_STEP, compared(0, 80), compared(0, 80))).to.not.have.any.keys(
        'frequency',
        'dissent',
      )
    })

    it('goes on without a frequency when the locked sites name an absurd rhythm', () => {
      const mesh = meshOf('mesh', { a: 1 })
      for (const omega of [0, Number.MAX_VALUE])
        expect(mesh.hearing({ ...IN_STEP, omega })).to.not.have.property('frequency')
    })

    it('tells an island from a site that hears noise, and from one that is warming up', () => {
      const mesh = meshOf('mesh')
      const dissentAt = (last: Said) => mesh.hearing(IN_STEP, IN_STEP, IN_STEP, last).dissent
      const named = (isIsland: boolean) => [{ key: mesh.cell('d')[0]!.key, cell: 'd', isIsland }]
      expect(dissentAt(compared(0, 180))).to.deep.equal({ sites: 1, islands: 1, named: named(true) })
      expect(dissentAt(compared(0))).to.deep.equal({ sites: 1, islands: 0, named: named(false) })
      expect(dissentAt(WARMING)).to.equal(undefined)
      expect(dissentAt(IN_STEP)).to.equal(undefined)
    })

    it('does not call a site an island because the mains had drifted before it reported', () => {
      const mesh = meshOf('mesh')
      const islandsAt = (millihertz: number, laterMs: number) =>
        mesh.hearing(IN_STEP, IN_STEP, IN_STEP, compared(0, millihertz, CREATED + laterMs)).dissent!.islands
      expect([islandsAt(33, 1000), islandsAt(40, 30_000), islandsAt(180, 30_000)]).to.deep.equal([1, 0, 1])
    })

    it('refuses a block that hides a dissenter or changes the frequency or the reference', () => {
      const mesh = meshOf('mesh')
      const envelopes = mesh.envelopes([IN_STEP, IN_STEP, IN_STEP, compared(0, 180)])
      mesh.advance({ holds: () => envelopes })
      const { block } = mesh.build()
      const { dissent, frequency } = block.header
      for (const header of [
        { dissent: { ...dissent!, named: [] } },
        { frequency: { ...frequency!, hz: 50 } },
        { reference: { used: 'mesh', next: 'oscillator' } as const },
      ])
        expect(mesh.check(altered(block, { header }))).to.equal('E_EPOCH_DECISION')
    })

    it('shows a stranger the frequency and the island, and still proves the epochs before the switch', async () => {
      const mesh = meshOf('mesh')
      const header = mesh.hearing(IN_STEP, IN_STEP, IN_STEP, compared(0, 180))
      const file = await buildExport(mesh, header.height)
      expect(verifyExport(file, trustOf(mesh)).header).to.deep.equal(header)
      const { epoch, recomputed } = verifyEpochFile(file, trustOf(mesh))
      expect(recomputed).to.equal(true)
      expect(epochText(epoch)).to.match(
        /frequency: +50\.03 Hz, the mean from .+\ndissent: +d-1 of cell d, an island at 50\.18 Hz/,
      )
      const stateless = verifyEpochFile(encodeExport({ ...decodeExport(file), state: null }), trustOf(mesh)).epoch
      expect(stateless.dissent!.named.map(({ name }) => name)).to.deep.equal(['d-1'])
      const first = await buildExport(mesh, 1)
      expect(decodeExport(first)).to.not.have.property('hasReference')
      expect(verifyEpochFile(first, trustOf(mesh)).epoch.reference).to.equal('oscillator')
    })
  })

describe('an epoch of cells that are too large to name their sites', () => {
  it('names 64 dissenters of each cell and counts the rest, and its header names twelve to a light node', async () => {
    const mesh = new ComparedMesh({ a: 1, b: 1 }, 3).setPolicy({ reference: 'mesh' })
    const sitesOf = (cell: string, count: number) => times(count, 0).map((_, at) => new TestNode(cell, `${cell}${at}`))
    mesh.sites.set('a', sitesOf('a', 120)).set('b', sitesOf('b', 40))
    const { height, dissent } = mesh.hearing(
      ...times(68, compared(0)),
      ...times(2, compared(0, 180)),
      ...times(90, IN_STEP),
    )
    const islands = mesh.sites.get('a')!.slice(68, 70)
    expect({ ...dissent, named: dissent!.named.length }).to.deep.equal({ sites: 70, islands: 2, named: 12 })
    expect(dissent!.named.slice(0, 2).map(({ key }) => key)).to.have.deep.members(islands.map(({ key }) => key))
    expect(isThin(thinned(mesh.finals.at(-1)!.bytes))).to.equal(true)

    const { epoch } = verifyEpochFile(await buildExport(mesh, height), trustOf(mesh))
    expect(epoch.dissent!.named).to.have.length(64)
    expect(epoch.dissent!.named.slice(0, 2).map(({ peerId }) => peerId)).to.have.members(
      islands.map((one) => one.peerId),
    )
    expect(epochText(epoch)).to.include('6 sites that the epoch does not name')
  })

  it('has a header that fits its limit at the greatest size of every field', () => {
    const [most, weight] = [Number.MAX_SAFE_INTEGER, 2 ** 33 - 1]
    const header = {
      ...new ComparedMesh({ a: 1 }, 3).advance().header,
      ...({ height: most, time: most, round: 2 ** 31 - 1, t: [ONE, -ONE], median: [ONE, -ONE] } as const),
      decision: { collapsed: true, agreeingWeight: weight, reportingWeight: weight, totalWeight: weight },
      recovery: { height: most, after: most },
      reference: { used: 'oscillator', next: 'oscillator' } as const,
      frequency: { hz: 0.1, nominalHz: 0.1, fromMs: most, toMs: most },
      event: {
        startMs: most,
        endMs: most,
        voltageLostMs: most,
        untrackedMs: most,
        nominalHz: 0.1,
        lowestHz: 0.1,
        highestHz: 0.1,
        greatestRateHzPerS: 0.1,
      },
      dissent: {
        sites: 32_768,
        islands: 32_768,
        named: times(12, { key: new Uint8Array(32), cell: 'c'.repeat(32), isIsland: true }),
      },
    }
    const bytes = headerCodec.encode(header)
    expect(bytes.length).to.be.at.most(MAX_HEADER_BYTES)
    expect(readHeader(bytes)).to.deep.equal(header)
    const { dissent, frequency: _, ...unlocked } = header
    const named = dissent.named.slice(0, 3).map(({ key, cell }) => ({ key, cell }))
    const split = { ...unlocked, split: times(4, { hz: 0.1, sites: 32_768, named }) }
    expect(readHeader(headerCodec.encode(split))).to.deep.equal(split)
  })
})

describe('a quiet chain under the reference mesh', () => {
  const { policy } = new ComparedMesh({ a: 1 }, 3).state
  const judgeOf = (some = {}) => valueJudge({ ...policy, ...some }, 'mesh', (from, to) => isDistinct(from, to, policy))

  it('rests while a lock holds inside the band, and for a site that does not count', () => {
    expect(judgeOf()(compared(0.976, -49), compared(1, 49))).to.equal(false)
    expect(judgeOf()(compared(1, 60), compared(1, 64))).to.equal(false)
    expect(judgeOf()(compared(0, 180), compared(0, 184))).to.equal(false)
    expect(judgeOf({ frequencyBandPpm: 4000 })(IN_STEP, compared(1, -190))).to.equal(false)
    expect(judgeOf()(PLAIN, { t: [0, ONE] })).to.equal(false)
  })

  it('wakes for a lost lock, a frequency that leaves the band or moves outside it, and a new reference', () => {
    for (const [from, to] of [
      [compared(0.976, 30), compared(0.974, 30)],
      [compared(1, 49), compared(1, 51)],
      [compared(1, -60), compared(1, -65)],
      [compared(1, 51), compared(1, 45)],
      [compared(0, 15), compared(0, 30)],
      [compared(0, 150), compared(0, 0)],
      [WARMING, compared(0)],
      [compared(1), IN_STEP],
      [PLAIN, { ...READY, t: PLAIN.t }],
    ] as const)
      expect(judgeOf()(from, to), JSON.stringify([from, to])).to.equal(true)
  })
})

describe('the alerts of an epoch', () => {
  const factsAt = (hz: number, isIsland?: boolean, policy = {}) => {
    const named = [{ peerId: 'p', name: 'east', cell: 'a', isIsland: isIsland === true }]
    const dissent = isIsland === undefined ? {} : { dissent: { sites: 1, islands: Number(isIsland), named } }
    const frequency = { hz, nominalHz: 50, from: '', to: '' }
    return chainFacts({ height: 9, frequency, ...dissent }, policy).map(({ id, text }) => `${id}: ${text}`)
  }

  it('tell an island from a common event, and say nothing of a site that only hears noise', () => {
    expect([
      ...factsAt(50.049),
      ...factsAt(50, false),
      ...factsAt(49.8, undefined, { frequencyBandPpm: 5000 }),
    ]).to.deep.equal([])
    expect(factsAt(50.03, true)).to.deep.equal(['island: east left the other sites, which stayed locked at 50.03 Hz'])
    expect(factsAt(49.8)).to.deep.equal([
      'frequency: the sites have moved together to 49.8 Hz, outside the band of 49.95 Hz to 50.05 Hz',
    ])
  })
})
