import { expect } from 'chai'
import { RECOVER, suggest } from '../../../../../protocols/shared/advice.ts'
import { AlertTracker } from '../../../../../node/extras/ops/watch/tracker.ts'
import { findingFacts } from '../../../../../node/extras/ops/watch/node-facts.ts'
import { mulberry32 } from '../../../../../node/sensing/inputs/ingest/index.ts'
import { advice, asRisk, bad, good, warning } from '../../../../../node/base/host/findings.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { virtualSites } from '../../../../helpers/time/virtual-alerts.ts'

const NAMES = ['east', 'north', 'south']
const together = () => [0, 0.1, 0.2]
const brief = (changes) => changes.map(({ change, id }) => `${change} ${id}`)

describe('the alert tracker', () => {
  const fact = (id, causes = []) => ({ id, text: id, action: '', severity: 'warning', scope: 'node', causes })
  function play(...looks) {
    const tracker = new AlertTracker(2)
    return looks.flatMap((conditions, nowMs) =>
      tracker
        .step({ nowMs, conditions, unknown: new Set() })
        .map(({ change, entry }) => `${nowMs} ${change} ${entry.id}`),
    )
  }

  it('fires what has lasted, and takes a condition that flaps for one incident', () => {
    const a = [fact('a')]
    expect(play(a, [], a, a, a, [], a, [], [])).to.eql([
      '0 pending a',
      '1 cleared a',
      '2 pending a',
      '4 firing a',
      '8 resolved a',
    ])
  })

  it('marks an alert as over only while its cause is known to have passed', () => {
    const tracker = new AlertTracker(10)
    const isOverAt = (nowMs, conditions, unknown = []) => {
      tracker.step({ nowMs, conditions, unknown: new Set(unknown) })
      return tracker.entries.get('a').isOver === true
    }
    const a = [fact('a')]
    const marks = [isOverAt(0, a), isOverAt(10, a), isOverAt(11, []), isOverAt(12, [], ['a']), isOverAt(13, a)]
    expect(marks).to.eql([false, false, true, false, false])
  })

  it('takes the stalled signal that feeds the chain for the cause of missing reports', () => {
    expect(findingFacts([bad('reports', '', 'look')], 0, 'mains')[0].causes).to.include('stalled/mains')
  })

  it('lets a cause hide its effect, also while the effect lingers', () => {
    const effect = fact('effect', ['down/'])
    const both = [effect, fact('down/two')]
    expect(play(both, both, both, both, [effect], [], []).filter((line) => /firing/.test(line))).to.eql([
      '2 firing down/two',
    ])
  })

  it('keeps the actions of a finding whole, also where it cuts their sentence', () => {
    const remedy = suggest`${'wait; '.repeat(100)}then run ${RECOVER}`
    const conditions = findingFacts([bad('cell', '', remedy), bad('store', '', 'mend the disk')], 0)
    const [cell, store] = new AlertTracker(0).step({ nowMs: 0, conditions, unknown: new Set() })
    expect(cell.entry.action).to.have.length(400)
    expect(cell.entry.actions).to.eql([RECOVER])
    expect(store.entry).not.to.have.property('actions')
  })

  it('takes the findings of doctor for facts, but not its advice', () => {
    const notes = [
      good('a', ''),
      advice('chain operators', '', 'add'),
      warning('pin repair', '', 'on'),
      asRisk(warning('b', '', 'copy')),
    ]
    const facts = findingFacts([...notes, bad('pin copies', '', 'start'), warning('new check', '', 'look')], 0)
    expect(facts.map(({ id, scope, severity }) => [id, scope, severity])).to.eql([
      ['pin-copies', 'cell', 'critical'],
      ['new-check', 'node', 'warning'],
    ])
  })
})

describe('the facts of a signal', () => {
  for (const [at, text] of [
    [0, 'mains: east left north and south'],
    [2, 'mains: south left east and north'],
  ])
    inFull.it(`tell within a window that ${text}, and that it is back`, () => {
      const run = virtualSites(NAMES)
      expect(run(60, together)).to.eql([])
      const changes = run(60, (second) => together().with(at, 2 * second))
      expect(brief(changes)).to.eql(['firing out-of-step/mains'])
      expect(changes[0].text).to.equal(text)
      expect(changes[0].after).to.be.at.most(20)
      expect(brief(run(150, together))).to.eql(['resolved out-of-step/mains'])
    })

  inFull.it('do not call a stalled site out of step, nor when it returns', () => {
    const run = virtualSites(NAMES)
    run(60, together)
    expect(brief(run(100, () => [0, undefined, 0.2]))).to.eql(['firing stalled/mains'])
    expect(brief(run(100, together))).to.eql(['resolved stalled/mains'])
  })

  inFull.it('say nothing of noise, and give a notice when its sites fall into step', () => {
    const random = mulberry32(1)
    const run = virtualSites(NAMES)
    expect(run(300, () => NAMES.map(() => 2 * Math.PI * random()))).to.eql([])
    expect(brief(run(150, together))).to.eql(['firing in-step/mains', 'resolved in-step/mains'])
  })

  it('tell a lag beyond the limit', () => {
    const changes = virtualSites(NAMES, { maxLagMs: 100 })(60, () => [0, 0, -Math.PI / 2])
    expect(changes.map(({ text }) => text)).to.eql(['mains: south is 250 ms behind east'])
  })
})
