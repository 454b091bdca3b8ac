import { expect } from 'chai'
import { turnObstacle } from '../../../../../node/extras/ops/update/follow.ts'
import {
  begin,
  confirm,
  nextAction,
  report,
  rollBack,
  stateOf,
  type Self,
} from '../../../../../node/extras/ops/update/rollout.ts'
import type { UpdateStatus } from '../../../../../node/extras/ops/update/update-status.ts'
import { isOlder } from '../../../../../node/extras/ops/update/versions.ts'
import { viewOf, type Changes, type Step } from '../../../../../node/extras/ops/update/view.ts'

const NEW = { cid: 'new', version: '2.0.0' }
const LATER = { cid: 'later', version: '3.0.0' }
const TERMS = { allowPause: false, readyWithinS: 300, trialS: 0 }
const ON_TRIAL = { version: NEW.version, trial: NEW.cid }

describe('a rollout', () => {
  let stored: Record<string, string | null>
  let names: string[]
  let generation: number
  const view = () =>
    viewOf(
      stored,
      names.map((name) => ({ peerId: name, name, ...(name === 'asleep' && { sleeps: true }) })),
      generation,
    )
  function agree(changes: Changes): void {
    for (const [key, value] of Object.entries(changes)) stored[key] = value && JSON.stringify(value)
    stored['revision'] = String(view().revision + 1)
  }
  const reach = (step: Step, ...members: string[]) =>
    members.forEach((peerId) =>
      agree(report(view(), { peerId, now: 1000 }, { id: view().rollout!.id, step, note: 'why' })),
    )
  const action = (peerId: string, self: Partial<Self> = {}) =>
    nextAction(view(), { peerId, version: '1.0.0', trial: undefined, isSettled: false, now: 1000, ...self })

  beforeEach(() => {
    stored = {}
    names = ['c', 'a', 'b']
    generation = 0
    agree(begin(view(), NEW, TERMS))
  })

  it('does not wait for a member that sleeps, which tries the release after the confirmation', () => {
    names = ['asleep', 'b']
    agree(begin(view(), NEW, TERMS))
    reach('staged', 'b')
    expect([action('asleep'), action('b')]).to.deep.equal(['rest', 'try'])
    reach('passed', 'b')
    agree(confirm(view(), 1000))
    expect([stateOf(view()), action('asleep')]).to.deep.equal(['confirmed', 'stage'])
    reach('staged', 'asleep')
    expect(action('asleep')).to.equal('try')
    reach('trying', 'asleep')
    expect([false, true].map((isSettled) => action('asleep', { ...ON_TRIAL, isSettled }))).to.deep.equal([
      'wait',
      'keep',
    ])
    reach('failed', 'asleep')
    expect([stateOf(view()), action('asleep')]).to.deep.equal(['confirmed', 'rest'])
  })

  it('restarts nobody before all have the release, and then one member at a time in the order of their names', () => {
    reach('staged', 'a', 'b')
    expect(['a', 'b', 'c'].map((name) => action(name))).to.deep.equal(['rest', 'rest', 'stage'])
    reach('staged', 'c')
    expect(['a', 'b', 'c'].map((name) => action(name))).to.deep.equal(['try', 'rest', 'rest'])
    reach('trying', 'a')
    expect([action('a', ON_TRIAL), action('b')]).to.deep.equal(['wait', 'rest'])
    expect(action('a', { ...ON_TRIAL, isSettled: true })).to.deep.equal({ report: 'passed' })
    reach('passed', 'a')
    expect([action('b'), action('c')]).to.deep.equal(['try', 'rest'])
  })

  it('lets a member try again that was killed between its report and its switch', () => {
    reach('staged', 'b', 'c')
    reach('trying', 'a')
    expect(action('a')).to.equal('try')
  })

  it('is confirmed only when every present member has passed and the trial is over', () => {
    agree(begin(view(), NEW, { ...TERMS, trialS: 60 }))
    reach('passed', 'a', 'b')
    expect(confirm(view(), 1e9)).to.deep.equal({})
    names = ['a', 'b']
    const at = (now: number, isSettled: boolean) => action('a', { ...ON_TRIAL, now, isSettled })
    expect([at(1000, true), at(61_000, false), at(61_000, true)]).to.deep.equal(['wait', 'wait', 'confirm'])
    agree(confirm(view(), 61_000))
    expect(action('a', ON_TRIAL)).to.equal('keep')
    expect(() => rollBack(view())).to.throw('is confirmed')
    expect(() => begin(view(), { cid: 'old', version: '1.5.0' }, TERMS)).to.throw('is older than 2.0.0')
  })

  it('is not confirmed after a rollback, and makes way for another release when its members are back', () => {
    reach('passed', 'a', 'b', 'c')
    agree(rollBack(view()))
    expect(confirm(view(), 1e9)).to.deep.equal({})
    expect([action('a', ON_TRIAL), action('a')]).to.deep.equal(['return', { report: 'staged' }])
    expect(() => begin(view(), LATER, TERMS)).to.throw('is rolling back')
    reach('staged', 'a', 'b', 'c')
    expect(stateOf(view())).to.equal('rolled back')
    agree(begin(view(), LATER, TERMS))
    expect(action('a')).to.equal('stage')
  })

  it('halts at a failure, and goes on where it was when it is applied again', () => {
    reach('staged', 'c')
    reach('passed', 'a')
    reach('failed', 'b')
    expect(view().rollout).to.include({ state: 'halted', reason: 'b: why' })
    expect([action('a', ON_TRIAL), action('b'), action('c')]).to.deep.equal(['rest', 'rest', 'rest'])
    expect(() => begin(view(), LATER, TERMS)).to.throw('is halted')
    agree(begin(view(), NEW, TERMS))
    expect(view().members.map(({ step }) => step)).to.deep.equal(['passed', 'fetching', 'staged'])
  })

  it('ends the trial of a member that has missed the confirmation, or whose cell has forgotten the rollout', () => {
    reach('passed', 'a', 'b', 'c')
    agree(confirm(view(), 1000))
    agree(begin(view(), LATER, TERMS))
    expect(action('a', ON_TRIAL)).to.equal('keep')
    stored = {}
    expect(action('a', ON_TRIAL)).to.equal('return')
  })

  it('halts when the cell is restored, until somebody applies the release again', () => {
    reach('staged', 'a', 'b', 'c')
    generation = 1
    expect([stateOf(view()), action('a')]).to.deep.equal(['halted', 'rest'])
    agree(begin(view(), NEW, TERMS))
    expect([stateOf(view()), action('a')]).to.deep.equal(['running', 'try'])
  })

  it('does not restart a member that has the version already', () => {
    expect(action('a', { version: '2.0.1' })).to.deep.equal({ report: 'done' })
  })

  it('keeps the fields that a later release has added, and ignores a record that is damaged', () => {
    agree({ rollout: { ...view().rollout, added: 1 } })
    stored['member/a'] = '{'
    expect(rollBack(view())['rollout']).to.include({ added: 1, state: 'returning' })
    expect(action('a')).to.equal('stage')
  })
})

describe('operators that follow a resolution', () => {
  const answer = (given: Partial<UpdateStatus> = {}): UpdateStatus => ({
    version: '1.0.0',
    cid: null,
    state: null,
    confirmed: null,
    follows: 'release',
    declined: null,
    root: null,
    wouldAdopt: false,
    ...given,
  })
  const beta = (cell: string, ...answers: UpdateStatus[]) => turnObstacle([{ cell, answers }], 'beta', 'release', 'new')

  it('wait for an earlier operator until it has confirmed the release', () => {
    expect(beta('alpha', answer({ follows: null }), answer())).to.equal('alpha comes first')
    expect(beta('alpha', answer({ cid: 'old', state: 'confirmed' }))).to.equal('alpha comes first')
    expect(beta('alpha')).to.include('does not answer')
    expect(beta('alpha', answer({ cid: 'new', state: 'halted' }))).to.equal('the release has halted at alpha')
    expect(beta('alpha', answer({ cid: 'new', state: 'confirmed' }))).to.equal(undefined)
  })

  it('do not wait for an operator that has confirmed the release, and whose next rollout has failed', () => {
    for (const cid of ['later', 'new'])
      for (const state of ['halted', 'rolled back'] as const)
        expect(beta('alpha', answer({ confirmed: 'new', cid, state }))).to.equal(undefined)
    expect(beta('alpha', answer({ confirmed: 'old', cid: 'later', state: 'halted' }))).to.equal('alpha comes first')
  })

  it('skip an operator that does not follow, or refuses the release', () => {
    for (const other of [answer({ follows: null }), answer({ declined: 'new' })])
      expect(beta('alpha', other)).to.equal(undefined)
  })

  it('wait for a later operator only while it is updating, unless they are no validators', () => {
    expect(beta('gamma', answer())).to.equal(undefined)
    expect(beta('gamma', answer({ cid: 'other', state: 'running' }))).to.equal('gamma is updating')
    expect(turnObstacle([{ cell: 'gamma', answers: [answer()] }], undefined, 'release', 'new')).to.equal(
      'gamma comes first',
    )
  })
})

describe('versions', () => {
  it('are ordered as semantic versions', () => {
    const rising = [
      '0.9.0',
      '0.10.0-2',
      '0.10.0-10',
      '0.10.0-rc',
      '0.10.0-rc.2',
      '0.10.0-rc.10',
      '0.10.0-rc.a',
      '0.10.0',
      '1.0.0',
    ]
    for (const [i, a] of rising.entries())
      for (const [j, b] of rising.entries()) expect(isOlder(a, b), `${a} ${b}`).to.equal(i < j)
  })
})
