import { expect } from 'chai'
import { valueJudge } from '../../../../consensus/chain/pace.ts'
import { ReportPool } from '../../../../consensus/chain/report-pool.ts'
import { packEvents, unpackEvent } from '../../../../consensus/chain/summaries/summary-events.ts'
import type { SiteEvent, Slip } from '../../../../consensus/chain/types.ts'
import { buildExport } from '../../../../consensus/light/build-export.ts'
import { verifyExport } from '../../../../consensus/light/verify-export.ts'
import { verifyEpochFile } from '../../../../node/mesh/chain/epochs/epoch-file.ts'
import { epochText } from '../../../../node/mesh/chain/text.ts'
import { chainFacts } from '../../../../node/extras/ops/watch/chain-facts.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { compared, ComparedMesh, type Said } from './compared-mesh.ts'
import { altered, CREATED, TestNode } from './mesh.ts'
const trustOf = ({ mesh }: ComparedMesh) => ({ mesh, now: CREATED + 600_000 })

const CALM = compared(1, 10)
const fall = (millihertz: number, more: Partial<SiteEvent> = {}): Said => ({
  ...compared(0),
  event: { startMs: CREATED, lowestPpb: -20_000 * millihertz, highestPpb: 0, ratePpb: 6e6, ...more },
})
const LIE = fall(40_000, { startMs: 0, endMs: 1, voltageLostMs: 0, highestPpb: 1e9, ratePpb: 1e9 })
const slipping = (slip: Slip, millihertz: number): Said => ({ ...compared(0, millihertz), slip })
const repeat = <Item>(count: number, item: Item): Item[] => Array.from({ length: count }, () => item)

for (const version of [2, 3])
  describe(`the events of a chain ${version === 3 ? 'with' : 'without'} summaries`, () => {
    let mesh: ComparedMesh
    before(() => {
      mesh = new ComparedMesh({ a: 1, b: 1, c: 1, d: 1 }, version).setPolicy({ reference: 'mesh', events: true })
    })

    it('are refused before the motion, and a later motion does not lower the version', () => {
      const early = new ComparedMesh({ a: 1 }, version).setPolicy({ reference: 'mesh' })
      for (const said of [fall(600), slipping('faster', 200)])
        expect(new ReportPool(early.state, early.ports.openReport).put(early.envelopes([said])[0]!)).to.equal(
          'E_REPORT_EPOCH',
        )
      expect(mesh.setPolicy({ frequencyBandPpm: 1000 }).state.version).to.equal(6)
    })

    inFull.it('can be neither invented nor hidden by one of four, and need no lock', () => {
      expect(mesh.hearing(CALM, CALM, CALM, LIE)).to.not.have.property('event')
      expect(mesh.hearing(CALM, undefined, fall(600), LIE)).to.not.have.property('event')
      const [ended, never] = [CREATED + 5, 8e15].map((endMs) => fall(600, { endMs }))
      expect(mesh.hearing(ended, ended, fall(600), never).event!.endMs).to.equal(CREATED + 5)
      expect(mesh.hearing(compared(0), compared(0), slipping('faster', 9), slipping('slower', 0))).to.not.have.property(
        'split',
      )
      for (const lie of [CALM, undefined, LIE, fall(0, { startMs: 8e15, ratePpb: 0 })]) {
        const { lowestHz, ...rest } = mesh.hearing(fall(600), fall(601), fall(602), lie).event!
        expect(lowestHz).to.be.within(49.398, 49.4)
        expect(rest).to.eql({ startMs: CREATED, nominalHz: 50, highestHz: 50, greatestRateHzPerS: 0.3 })
      }
    })

    it('are not made of a past event at two sites and a new one at the others', () => {
      const [past, present] = [fall(600, { endMs: CREATED + 3000 }), fall(100, { startMs: CREATED + 20_000 })]
      expect(mesh.hearing(past, past, present, present)).to.not.have.property('event')
    })

    it('name an island only if it slips', () => {
      const islands = (last: Said) => mesh.hearing(CALM, CALM, CALM, last).dissent!.islands
      expect([islands(compared(0, 180)), islands(slipping('faster', 13))]).to.eql([0, 1])
    })

    it('are proved to a stranger with the groups of a split, raise alerts, and cannot be altered', async () => {
      const { event } = fall(600, { voltageLostMs: CREATED, untrackedMs: CREATED, endMs: CREATED + 1 })
      const said = [...repeat(2, slipping('slower', -600)), ...repeat(2, slipping('faster', 200))]
      const envelopes = mesh.envelopes(said.map((one) => ({ ...one, event })))
      mesh.advance({ holds: () => envelopes })
      const { block } = mesh.build()
      for (const header of [{ split: [] }, { event: { ...block.header.event!, lowestHz: 49.9 } }])
        expect(mesh.check(altered(block, { header }))).to.equal('E_EPOCH_DECISION')
      const { header } = mesh.advance()
      const file = await buildExport(mesh, header.height)
      expect(verifyExport(file, trustOf(mesh)).header).to.eql(header)
      const { epoch, recomputed } = verifyEpochFile(file, trustOf(mesh))
      expect(recomputed).to.equal(true)
      expect(epochText(epoch)).to.match(
        /lowest 49\.4 Hz.*voltage lost.*\nsplit: +[cd]-1, [cd]-1 at 50\.2 Hz; [ab]-1, [ab]-1 at 49\.4 Hz/,
      )
      const alerts = (nowMs: number) => chainFacts(epoch, {}, nowMs).map(({ id }) => id)
      expect([alerts(CREATED), alerts(CREATED + 60_000)]).to.eql([['island', 'voltage', 'frequency'], ['island']])
    })
  })

describe('the events of large cells', () => {
  inFull.it('count each site, so that liars gain nothing by holding the majority of two cells of three', () => {
    const mesh = new ComparedMesh({ a: 1, b: 1, c: 1 }, 3).setPolicy({ reference: 'mesh', events: true })
    for (const cell of ['a', 'b'])
      mesh.sites.set(
        cell,
        repeat(35, 0).map((_, at) => new TestNode(cell, `${cell}${at}`)),
      )
    const hear = (honest: Said, lie: Said) =>
      mesh.hearing(...repeat(17, honest), ...repeat(36, lie), ...repeat(18, honest)).event
    expect(hear(CALM, LIE)).to.equal(undefined)
    for (const lie of [CALM, LIE, fall(0, { startMs: 8e15, endMs: 0 })])
      expect(hear(fall(600), lie)).to.include({ lowestHz: 49.4, startMs: CREATED })
  })

  it('take 16 steps, none of which claims more than its sites', () => {
    const sites = repeat(2047, 0).map((_, at) => ({ ...fall(3000 - at), omega: 1 }))
    const steps = packEvents([sites], undefined)!
    expect(steps[1].map(({ length }) => length)).to.eql([16, 0, 0, 0, 16, 16, 16])
    expect(sites.filter(({ event }, rank) => unpackEvent(steps, rank)!.lowestPpb! < event!.lowestPpb!)).to.eql([])
    expect(unpackEvent(steps, 2047)).to.equal(undefined)
  })
})

describe('a quiet chain that signs events', () => {
  it('wakes for a start, a new extreme, an end and a slip, and not when an event is no longer repeated', () => {
    const wakes = valueJudge({ collapseThreshold: 1e9 } as never, 'mesh', () => false)
    const values = [compared(0), fall(100), fall(101), fall(200), fall(200, { endMs: 1 }), compared(0)]
    expect(values.slice(1).map((to, at) => wakes(values[at]!, to))).to.eql([true, false, true, true, false])
    expect(wakes(compared(0, 5), slipping('faster', 5))).to.equal(true)
  })
})
