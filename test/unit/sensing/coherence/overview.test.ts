import { expect } from 'chai'
import { syncOverview } from '../../../../node/sensing/coherence/overview/schema.ts'
import { formatOverview } from '../../../../node/sensing/coherence/overview/screen.ts'
import { listSiteRows } from '../../../../node/sensing/coherence/overview/site-rows.ts'
import { describeCount, describeGlobal, formatOffset } from '../../../../node/sensing/coherence/overview/words.ts'
import { overviewOfClocks, syncRow } from '../../../helpers/sensing/overviews.ts'

describe('the screen of `kairos coherence`', () => {
  it('shows the clocks of a mesh without a sensor', () => {
    expect(formatOverview(syncOverview.parse(overviewOfClocks()), undefined).split('\n')).to.eql([
      'Comparing the machines’ clocks, because no node has a sensor.',
      '',
      'T_sync    1.00  this node is in step',
      'T_global  0.67  locked, with 2 of 3 voters in step; signed in epoch 214',
      '',
      'NODE   T_SYNC  OFFSET',
      'attic    0.00  +4.2 s  out of step: set its clock, or turn on NTP',
      'desk     1.00    0 ms',
      'nas      1.00  -12 ms',
      '',
      'To compare a sensor instead, see `kairos help signal add`.',
      '',
    ])
  })

  it('fits a narrow terminal, and keeps a peer’s name as text', () => {
    const nodes = [syncRow('a\u001b[2Jb', { state: 'out-of-step', reason: 'tie' })]
    const screen = formatOverview(overviewOfClocks({ nodes, moreNodes: 0 }), 60)
    expect(screen).to.not.include('\u001b')
    for (const line of screen.split('\n')) expect(line.length, line).to.be.at.most(60)
  })

  it('names the node for which a halted chain waits', () => {
    const unsigned = { reason: 'halted' as const, nodes: ['desk'] }
    expect(describeGlobal({ signed: null, unsigned })).to.equal('not signed, because the chain waits for desk')
  })

  it('adds the share of the weight where the count alone would mislead', () => {
    const count = { inStep: 1, of: 2, unit: 'operators' } as const
    expect([0.5, 0.75].map((weightInStep) => describeCount({ count, weightInStep }))).to.eql([
      '1 of 2 operators in step',
      '1 of 2 operators in step (75 % of the weight)',
    ])
  })

  it('gives only the weight while sites are in step, but no whole operator is', () => {
    const count = { inStep: 0, of: 4, unit: 'operators' } as const
    expect([0, 0.06].map((weightInStep) => describeCount({ count, weightInStep }))).to.eql([
      '0 of 4 operators in step',
      '6 % of the weight in step',
    ])
  })

  it('gives a lag between sites as a time, and against the oscillator only as an angle', () => {
    const row = { offsetMs: null, lag: { degrees: 30, ms: 7_200_000 } }
    expect(formatOffset(row, { reference: 'sites' })).to.equal('2.0 h (30.0°)')
    expect(formatOffset(row, { reference: 'oscillator' })).to.equal('-30°')
  })
})

describe('the state of a signal site', () => {
  function judge(sites: Record<string, [number, number]>, own: object = {}) {
    const reports = Object.entries(sites).map(([name, t]) => ({ peerId: name, name, weight: 1, t, state: 'fresh' }))
    const node = {
      membership: { self: { peerId: 'self', name: 'self', role: 'light' } },
      chain: { state: { policy: { collapseThreshold: Math.round(0.95 * 2 ** 30) }, operators: [] } },
    }
    const document = { sync: null, emissary: null, master: null, global: {}, reports, reference: 'oscillator', ...own }
    const rows = listSiteRows({ node, document, omega: 'emissary' in own ? 1 : undefined }, undefined)
    return Object.fromEntries(rows.map(({ name, state, reason, tSync }) => [name, [state, reason, tSync]]))
  }

  it('is out of step at another angle than the others, although it follows the oscillator', () => {
    expect(judge({ a: [1, 0], b: [1, 0], c: [0, 1], d: [0.5, 0] })).to.eql({
      self: ['none', 'no-sensor', null],
      a: ['in-step', null, 1],
      b: ['in-step', null, 1],
      c: ['out-of-step', 'angle', 1],
      d: ['out-of-step', null, 0.5],
    })
  })

  it('is unknown while too few sites report, so that a healthy site is not blamed for a silent one', () => {
    const judgeIf = (state: string) => judge({ a: [0, 0] }, { reference: 'mesh', outlook: { state } }).a
    expect(judgeIf('too-few')).to.eql(['unknown', 'too-few', 0])
    expect(judgeIf('apart')).to.eql(['out-of-step', null, 0])
  })

  it('comes from the Emissary on a light node', () => {
    expect(judge({ a: [1, 0] }, { emissary: { t: [1, 0] } }).self).to.eql(['in-step', null, 1])
  })
})
