import { expect } from 'chai'
import { planOf } from '../../../../node/ops/recover/plan.ts'
import { withUnfinished } from '../../../../node/ops/recover/unfinished.ts'

const [self, desk, tower] = ['self', 'desk', 'tower'].map((name) => ({ peerId: `id-${name}`, name }))
const [PRESENT, AWAY] = [true, false].map((isConnected) => ({ ...tower, isConnected, awaitsVote: true }))

function plan(kind, successor = null, { leader = self, steps = [], ...request } = {}) {
  const facts = { self, cell: { leader }, unfinished: [{ ...desk, kind, successor }] }
  const found = withUnfinished(planOf({ steps }), facts, { lost: [], stolen: [], without: [], accept: [], ...request })
  return {
    ...found,
    kinds: found.steps.map((step) => step.kind).join(),
    advice: found.advice.map((one) => one.text ?? one).join(' '),
  }
}

describe('the exit from an unfinished operation', () => {
  it('cancels a replacement only while that is possible and the successor is away', () => {
    expect(plan('hand-over', AWAY).kinds).to.equal('cancel-replacement')
    expect(plan('hand-over', PRESENT)).to.include({ kinds: '', outlook: 'fine' })
    expect(plan('hand-over', AWAY, { leader: null })).to.include({ kinds: '', advice: '' })
    expect(plan('revocation', AWAY)).to.include({ kinds: '', outlook: 'stuck' })
    expect(plan('revocation', PRESENT).advice).not.to.include('--cancel')
  })

  it('takes no step in a command that was given for another purpose', () => {
    for (const request of [{ isFollowUp: true }, { without: ['beta'] }])
      expect(plan('removal', null, request)).to.include({ kinds: '', outlook: 'fine' })
  })

  it('gives the vote of a lost member to its successor, but not that of a stolen one', () => {
    const kinds = (isStolen) => plan('absence', PRESENT, { steps: [{ kind: 'remove', ...desk, isStolen }] }).kinds
    expect([false, true].map(kinds)).to.deep.equal(['remove,promote', 'remove'])
  })

  it('finishes a removal, but leaves the choice to a person if the successor has gone', () => {
    expect(['removal', 'theft'].map((kind) => plan(kind).steps[0].isStolen)).to.deep.equal([false, true])
    expect(plan('orphaned')).to.include({ kinds: '', outlook: 'stuck' })
  })

  it('names both ways out of a removal that has only taken the member off the chain', () => {
    expect(plan('release').advice).to.include('repeat it').and.include('member always-on id-desk')
  })

  it('names both ways out of an interrupted drain', () => {
    expect(plan('drain').advice).to.include('kairos leave').and.include('member undrain desk')
  })
})
