import { expect } from 'chai'
import { aheadOfEpochs } from '../../../../node/mesh/chain/wal.ts'
import { diagnose } from '../../../../node/ops/recover/diagnose.ts'
import { checkPlan } from '../../../../node/ops/recover/invariants.ts'
import { lineOf, readLine } from '../../../../node/ops/recover/line.ts'
import { adviseByPlan } from '../../../../node/ops/recover/doctor.ts'
import { requestOf } from '../../../../node/ops/recover/request.ts'

const TWO = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'
const named = (name) => ({ name, peerId: name === 'two' ? TWO : name })
const HALT = { code: 'E_MESH_NO_QUORUM', message: 'no epoch becomes final' }

/** The node `two` in a healthy cell of three, whose founder `one` is the leader and the only validator. */
function household({ away = [], members = {}, cell = {}, chain = {}, powers = { one: 1 }, others = {}, ...rest } = {}) {
  const node = (name) => ({ ...named(name), isSelf: name === 'two', isConnected: !away.includes(name) })
  const names = ['one', 'two', 'three']
  const operator = (name, nodes) => ({
    cell: name,
    generation: 0,
    found: null,
    isPresent: !away.includes(name),
    members: nodes.map((one) => ({ ...node(one), power: powers[one] ?? others[one] ?? 0 })),
  })
  const member = { status: 'active', seat: 'voter', copies: 2 }
  return {
    meshId: 'mesh',
    self: { ...named('two'), cell: 'home' },
    clock: { system: 'noon', isUnconfirmed: false, isBehindRecords: false },
    twins: [],
    contact: { key: TWO, addresses: ['/ip6/::1/tcp/1'] },
    connected: ['heir'],
    awaitingVote: [],
    carried: [],
    refusals: [],
    exports: [],
    cell: {
      members: names.map((name) => ({
        ...node(name),
        ...member,
        rights: name === 'one' ? ['issue', 'found'] : [],
        ...members[name],
      })),
      leader: named('one'),
      appliedIndex: 9,
      changed: 'Monday',
      pinsElsewhere: 3,
      problem: null,
      fellows: [],
      rivals: [],
      folders: [],
      generation: 0,
      expelled: null,
      hasMetUnknownFellow: false,
      ...cell,
    },
    chain: {
      operators: [operator('home', names), ...Object.keys(others).map((name) => operator(name, [name]))],
      height: 20,
      behind: 0,
      recoveredAt: 0,
      motions: [],
      revoked: [],
      problem: null,
      unaccepted: null,
      underWay: null,
      offered: null,
      ...chain,
    },
    ...rest,
  }
}
const planFor = (facts, flags = {}, isFollowUp = false) => diagnose(facts, { ...requestOf(facts, flags), isFollowUp })
const actions = ({ steps }) =>
  steps.map((step) => Object.fromEntries(Object.entries(step).filter(([key]) => key !== 'text')))
const kinds = ({ steps }) => steps.map(({ kind }) => kind)
const fellow = (name, view) => ({ ...named(name), leader: null, appliedIndex: 9, ...view })
const survivor = (cell = {}) => household({ away: ['one', 'three'], cell: { leader: null, ...cell } })
const stopped = (code, more = {}) => ({ fault: { code, message: 'it is broken' }, cell: survivor().cell, ...more })
const split = (view) => ({
  fellows: [fellow('four')],
  rivals: [{ ...named('four'), id: 'f', number: 1, hasLeader: true, ...view }],
})
const GONE = { status: 'revoked', seat: 'none' }

const adviceIn = ({ advice }) => advice.map((one) => one.text ?? one).join()

describe('the diagnosis of kairos recover', () => {
  it('finds nothing in a healthy cell, and revokes no member that is merely away', () => {
    expect(planFor(household())).to.deep.include({ problems: [], steps: [], advice: [], outlook: 'fine' })
    const plan = planFor(household({ away: ['three'] }))
    expect(plan.steps).to.deep.equal([])
    expect(adviceIn(plan)).to.include('three').and.include('--lost')
  })

  it('lets a node that a new generation has left behind in the middle of its join begin again', () => {
    const joiner = { members: [], appliedIndex: 0, problem: { code: 'E_MEMBER_REMOVED', message: 'it was removed' } }
    expect(kinds(planFor(survivor({ ...joiner, fellows: [fellow('one', { leader: 'one' })] })))).to.eql(['rejoin'])
    expect(planFor(survivor(joiner))).to.deep.include({ steps: [], outlook: 'wait' })
  })

  it('removes a lost founder that halts the chain, and needs no further step', () => {
    const lost = household({ away: ['one'], cell: { leader: named('two') } })
    expect(actions(planFor(lost))).to.deep.equal([{ kind: 'remove', peerId: 'one', isStolen: false }])
    expect(planFor(lost, {}, true).steps).to.deep.equal([])
    expect(planFor(household({ away: ['one'], powers: { two: 1 }, members: { one: GONE } })).steps).to.deep.equal([])
  })

  it('expects no vote from a connected voter that has lost its log', () => {
    const empty = (name) => fellow(name, { appliedIndex: 0, isJoining: true })
    const plan = (fellows, away = [], keep?) =>
      planFor(household({ away, cell: { leader: null, fellows } }), { yes: true, keep })
    expect(adviceIn(plan([empty('one'), empty('three')]))).to.include('--keep two')
    expect(actions(plan([empty('one'), empty('three')], [], 'two'))).to.deep.equal([{ kind: 'generation', revoke: [] }])
    expect(plan([empty('one'), fellow('three')])).to.deep.include({ steps: [], outlook: 'wait' })
    expect(plan([empty('one')], ['three'])).to.deep.include({ steps: [], outlook: 'stuck' })
  })

  it('gives up on no absent member under --yes, unless one is named', () => {
    for (const facts of [household({ away: ['one'], cell: { leader: named('two') } }), survivor()]) {
      const plan = planFor(facts, { yes: true })
      expect(plan).to.deep.include({ steps: [], outlook: 'stuck' })
      expect(adviceIn(plan)).to.include('`kairos recover --lost ')
      expect(planFor(facts, { yes: true, lost: ['one'] }).steps).to.have.length(1)
    }
  })

  it('refuses names that are connected, unknown or its own, and leaves a member that has left alone', () => {
    expect(() => planFor(household(), { lost: ['three'] })).to.throw('three is connected')
    expect(() => planFor(household(), { lost: ['nine'] })).to.throw('knows no member nine')
    expect(() => planFor(household(), { stolen: ['two'] })).to.throw('is this node')
    const left = household({ away: ['three'], members: { three: { status: 'left', seat: 'none' } } })
    expect(planFor(left, { lost: ['three'] }).steps).to.deep.equal([])
    expect(kinds(planFor(left, { stolen: ['three'] }))).to.deep.equal(['remove'])
  })

  it('outvotes a stolen leader where it can, and otherwise starts a generation without it', () => {
    const stolen = { stolen: ['one'] }
    expect(actions(planFor(household(), stolen))).to.deep.equal([{ kind: 'remove', peerId: 'one', isStolen: true }])
    expect(actions(planFor(household({ away: ['three'] }), stolen))[0]).to.deep.equal({
      kind: 'generation',
      revoke: ['one'],
    })
  })

  it('starts a generation after the loss of a majority, revokes only whom it is told, and lists the losses', () => {
    expect(actions(planFor(survivor()))).to.deep.equal([{ kind: 'generation', revoke: [] }])
    const plan = planFor(survivor(), { lost: ['one'] })
    expect(actions(plan)).to.deep.equal([{ kind: 'generation', revoke: ['one'] }])
    expect(plan.losses.join()).to.include('after Monday').and.include('3 pins').and.include('places of three')
  })

  for (const [when, facts] of Object.entries({
    'this node has a leader': household({ away: ['three'], members: { two: { seat: 'learner' } } }),
    'another member has a leader': survivor({ fellows: [fellow('four', { leader: 'one' })] }),
    'a majority is about to elect one': household({ away: ['one'], cell: { leader: null } }),
    'another survivor has later changes': survivor({ fellows: [fellow('four', { appliedIndex: 10 })] }),
    'this node was removed': survivor({ expelled: { ...named('one'), status: 'revoked' } }),
    'this node has left': survivor({ expelled: { ...named('one'), status: 'left' } }),
    'the cell may have other machines': survivor({ hasMetUnknownFellow: true }),
    'this node has no state': survivor({ appliedIndex: 0 }),
  }))
    it(`starts no generation when ${when}`, () => expect(planFor(facts).steps).to.deep.equal([]))

  it('restores a backup only where no leader answers', () => {
    const flags = { backup: 'file' }
    expect(() => planFor(household(), flags)).to.throw('one leads it')
    expect(kinds(planFor(survivor(), flags))).to.deep.equal(['restore'])
    expect(kinds(planFor(stopped('E_MEMBERSHIP_MISSING', { cell: null }), flags))).to.deep.equal(['restore'])
    expect(kinds(planFor(stopped('E_CELL_STATE_CORRUPT', { cell: null }), flags))).to.deep.equal(['rejoin', 'restore'])
  })

  it('restores in an empty directory only if no member answers, and revokes whom it is told', () => {
    const empty = (backup) => stopped('E_MEMBERSHIP_MISSING', { backup: { hasKey: true, answering: [], ...backup } })
    const flags = { backup: 'file' }
    const alive = empty({ answering: [named('one')] })
    expect(() => planFor(alive, flags)).to.throw('still run')
    expect(() => planFor(alive, { ...flags, lost: ['one'] })).to.throw('still run')
    expect(kinds(planFor(alive, { ...flags, stolen: ['one'] }))).to.deep.equal(['restore', 'remove'])
    expect(planFor(empty({ hasKey: false }), flags).steps[0].text).to.include('new mesh')
  })

  it('lets a node that does not start ask its cell before it continues alone', () => {
    const damaged = stopped('E_CELL_LOG_CORRUPT')
    expect(kinds(planFor(damaged))).to.deep.equal(['rejoin'])
    expect(kinds(planFor(damaged, { lost: ['one,three'] }))).to.deep.equal(['rejoin', 'generation'])
    const alone = { ...damaged, cell: { ...damaged.cell, members: [damaged.cell.members[1]] } }
    expect(kinds(planFor(alone))).to.deep.equal(['generation'])
    expect(planFor(stopped('E_MEMBER_LEFT'))).to.deep.include({ steps: [], outlook: 'stuck' })
  })

  it('joins a later generation, unless its source is named as stolen', () => {
    const old = stopped('E_CELL_SUPERSEDED', { supersededBy: 'three' })
    expect(kinds(planFor(old))).to.deep.equal(['rejoin'])
    expect(kinds(planFor(old, { stolen: ['one'] }))).to.deep.equal(['rejoin'])
    expect(kinds(planFor(old, { lost: ['three'] }))).to.deep.equal(['rejoin', 'generation'])
    expect(kinds(planFor(old, { stolen: ['three'] }))).to.deep.equal(['generation', 'remove'])
    const rival = survivor(split({ isLater: true }))
    expect(kinds(planFor(rival))).to.deep.equal(['rejoin'])
  })

  it('chooses between two histories only as it is told', () => {
    const both = household({ cell: split({ isLater: true }) })
    expect(planFor(both)).to.deep.include({ steps: [], outlook: 'stuck' })
    expect(planFor(survivor(split())).steps).to.deep.equal([])
    expect(kinds(planFor(both, { keep: 'two' }))).to.deep.equal(['keep'])
    expect(planFor(both, { keep: 'four' }).steps[0].target).to.deep.equal({
      generation: 'f',
      members: ['four'],
      withEpochs: true,
    })
    expect(planFor(both, { keep: 'nine' })).to.deep.include({ steps: [], outlook: 'wait' })
    expect(kinds(planFor(stopped('E_CELL_SUPERSEDED'), { keep: 'two' }))).to.deep.equal(['generation'])
  })

  it('leaves the request for a recovery of the chain open when it joins the history that needs it', () => {
    const chain = { problem: HALT, underWay: { without: [], hasSigned: false, waiting: [] } }
    const cell = { leader: null, ...split({ isLater: true }) }
    const facts = household({ away: ['one', 'three'], others: { beta: 1 }, cell, chain })
    expect(kinds(planFor(facts))).to.deep.equal(['rejoin'])
    facts.chain.operators[0].generation = 1
    expect(kinds(planFor(facts))).to.deep.equal(['withdraw', 'rejoin'])
  })

  it('names the folders that lose their only owner, and the members that a stolen key has admitted', () => {
    const folders = [
      { id: 'alone', owners: ['one'] },
      { id: 'shared', owners: ['one', TWO] },
    ]
    expect(planFor(survivor({ folders }), { lost: ['one'] }).losses.join()).to.include('folders: alone.')
    const facts = household({ members: { three: { inviter: 'one' } } })
    expect(adviceIn(planFor(facts, { stolen: ['one'] }))).to.include('admitted by one: three.')
  })

  it('sets aside only the store of the chain that is damaged or wrong', () => {
    const stores = (facts) => planFor(facts).steps.map(({ store }) => store)
    expect(stores(stopped('E_MESH_STORE_DAMAGED'))).to.deep.equal(['chain'])
    expect(stores(stopped('E_MESH_WAL_DAMAGED'))).to.deep.equal(['wal'])
    expect(stores(household({ chain: { isContradicted: true } }))).to.deep.equal(['chain'])
    const chain = { problem: aheadOfEpochs(21, 30) }
    expect(stores(household({ chain }))).to.deep.equal(['mesh'])
    expect(stores(household({ chain, away: ['three'] }))).to.deep.equal([])
  })

  it('signs a recovery above its votes if the epochs are lost, and no other validator is left', () => {
    const alone = { chain: { problem: aheadOfEpochs(21, 30), duty: 'abstaining' }, powers: { two: 1 } }
    expect(kinds(planFor(household(alone)))).to.deep.equal(['recover-chain'])
    const bereft = household({ ...alone, others: { beta: 1 }, away: ['beta'] })
    expect(kinds(planFor(bereft))).to.deep.equal([])
    expect(kinds(planFor(bereft, { lost: ['beta'] }))).to.deep.equal(['recover-chain'])
  })

  it('names a way out of each wait for a node that may be gone for good', () => {
    const listExits = (plan) => plan.advice.flatMap(({ actions = [] }) => actions.map(({ args }) => args.join(' ')))
    const bereft = household({ chain: { problem: aheadOfEpochs(21, 30) }, away: ['three'] })
    expect(listExits(planFor(bereft, { yes: true }))).to.include('--lost three')
    expect(kinds(planFor(bereft, { yes: true, lost: ['three'] }))).to.deep.equal(['remove'])
    const chain = { problem: aheadOfEpochs(21, 30) }
    const halted = household({ chain, powers: { two: 1 }, others: { beta: 1, gamma: 1 }, away: ['gamma'] })
    expect(listExits(planFor(halted, { yes: true }))).to.include('--lost gamma')
    expect(kinds(planFor(halted, { yes: true, lost: ['gamma'] }))).to.deep.equal(['recover-chain'])
    expect(listExits(planFor(survivor(), { keep: 'nine' }))).to.include('--keep two')
    expect(kinds(planFor(survivor(), { keep: 'two', yes: true }))).to.deep.equal(['generation'])
    const line = lineOf('mesh', { cell: 'home', epoch: 1, only: 'key', contact: { key: 'gone', addresses: [] } })
    const waiting = household({ carried: ['gone'] })
    const request = { ...requestOf(waiting, { accept: [line] }), isTrusted: true }
    expect(listExits(diagnose(waiting, request))).to.include('--cancel')
    expect(kinds(planFor(waiting, { cancel: true }))).to.deep.equal(['forget'])
  })

  it('lets a node that it has revoked report a split, but not hold up another recovery', () => {
    const cell = { estranged: [{ ...named('four'), hasRevokedThis: true }] }
    expect(planFor(household({ cell })).problems.join()).to.include('The cell is split')
    expect(kinds(planFor(household({ cell }), { newKey: true }))).to.deep.equal(['new-key'])
    expect(kinds(planFor(household({ cell }), { stolen: ['three'] }))).to.deep.equal(['remove'])
    expect(kinds(planFor(survivor(cell)))).to.deep.equal(['generation'])
  })

  it('stops at a plan that breaks an invariant', () => {
    for (const [breach, step, flags] of [
      ['its own key', { kind: 'remove', peerId: TWO }, {}],
      ['nobody has named', { kind: 'remove', peerId: 'one' }, { yes: true }],
      ['nobody has named', { kind: 'recover-chain', without: ['beta'] }, { yes: true }],
      ['without a warning', { kind: 'rejoin' }, {}],
      ['has a leader', { kind: 'generation', revoke: [] }, {}],
    ]) {
      const plan = { steps: [step], losses: step.kind === 'rejoin' ? [] : ['Something.'] }
      expect(() => checkPlan(plan, household(), requestOf(household(), flags))).to.throw(breach)
    }
  })

  it('retires a copy only if its twin is seen', () => {
    const cloned = household({ twins: [named('two')] })
    expect(planFor(cloned)).to.deep.include({ steps: [], outlook: 'stuck' })
    expect(kinds(planFor(cloned, { copy: true }))).to.deep.equal(['retire'])
    expect(() => planFor(household(), { copy: true })).to.throw('may be the only one')
  })

  it('takes future times back, and lets only a person vouch for a clock that has jumped', () => {
    expect(kinds(planFor(household({ clock: { isBehindRecords: true } })))).to.deep.equal(['reset-time'])
    const leaderless = { ...survivor(), clock: { isBehindRecords: true } }
    expect(kinds(planFor(leaderless))).to.deep.equal(['generation'])
    const jumped = household({ clock: { isUnconfirmed: true } })
    expect(planFor(jumped, { yes: true })).to.deep.include({ steps: [], outlook: 'stuck' })
    expect(kinds(planFor(jumped))).to.deep.equal(['trust-time'])
  })

  describe('with other operators', () => {
    const mesh = (more = {}) => household({ powers: { two: 1 }, others: { beta: 1, gamma: 1 }, ...more })
    const accept = (terms) => ({ accept: [lineOf('mesh', { cell: 'beta', epoch: 20, ...terms })] })

    it('asks for a recovery without one that is gone, and prints the line', () => {
      const halted = mesh({ away: ['gamma'], chain: { problem: HALT } })
      const plan = planFor(halted)
      expect(actions(plan)).to.deep.equal([{ kind: 'recover-chain', without: ['gamma'], accept: [] }])
      expect(readLine('mesh', plan.line)).to.deep.equal({ cell: 'home', epoch: 20, without: ['gamma'] })
      expect(planFor(halted, {}, true).steps).to.deep.equal([])
      expect(() => planFor(halted, { lost: ['beta'] })).to.throw('beta is connected')
    })

    it('recovers a chain that lacks only validators whom their operators have dropped', () => {
      expect(kinds(planFor(mesh({ chain: { problem: HALT } })))).to.deep.equal([])
      expect(kinds(planFor(mesh({ chain: { problem: HALT, lacksUnlisted: true } })))).to.deep.equal(['recover-chain'])
    })

    it('takes no absent operator for lost under --yes, unless it is named', () => {
      const halted = mesh({ away: ['gamma'], chain: { problem: HALT } })
      const plan = planFor(halted, { yes: true })
      expect(plan).to.deep.include({ steps: [], line: null, outlook: 'wait' })
      expect(adviceIn(plan)).to.include('gamma').and.include('--lost gamma')
      expect(kinds(planFor(halted, { yes: true, lost: ['gamma'] }))).to.deep.equal(['recover-chain'])
    })

    it('asks for a new generation to be accepted, and takes no operator for lost meanwhile', () => {
      const chain = {
        problem: HALT,
        unaccepted: { type: 'cell-generation', cell: 'home', generation: 1, members: [TWO] },
      }
      const plan = planFor(mesh({ chain }))
      expect(kinds(plan)).to.deep.equal(['recover-chain'])
      expect(readLine('mesh', plan.line)).to.deep.include({ generation: 1, members: [TWO] })
      expect(planFor(mesh({ chain, away: ['gamma'] })).steps).to.deep.equal([])
    })

    it('accepts a line by a recovery of a halted chain, and by a motion of a running one', () => {
      const flags = accept({ generation: 1, members: ['heir'] })
      expect(actions(planFor(mesh({ chain: { problem: HALT } }), flags))).to.deep.equal([
        { kind: 'recover-chain', without: [], accept: ['heir'] },
      ])
      const [{ kind, change }] = planFor(mesh(), flags).steps
      expect([kind, change.type]).to.deep.equal(['move', 'cell-generation'])
      const moved = (needsOwnVote) => mesh({ chain: { motions: [{ id: 'ab', change, needsOwnVote }] } })
      expect(actions(planFor(moved(true), flags))).to.deep.equal([{ kind: 'vote', motion: 'ab' }])
      expect(planFor(moved(false), flags).steps).to.deep.equal([])
    })

    it('accepts a line by a recovery if its sender has stopped voting, although all validators are connected', () => {
      const facts = mesh()
      facts.chain.operators.find(({ cell }) => cell === 'beta').hasStopped = true
      expect(kinds(planFor(facts, accept({ generation: 1, members: ['heir'] })))).to.deep.equal(['recover-chain'])
      expect(planFor(facts).steps).to.deep.equal([])
    })

    it('tries no motion while any operator whose votes it needs has stopped voting', () => {
      const unaccepted = { type: 'cell-generation', cell: 'home', generation: 1, members: [TWO] }
      const facts = mesh({ chain: { unaccepted } })
      const plans = () =>
        [{}, accept({ generation: 1, members: ['heir'] })].flatMap((one) => kinds(planFor(facts, one)))
      expect(plans()).to.deep.equal(['move', 'move'])
      const gamma = Object.assign(facts.chain.operators.at(-1), { hasStopped: true })
      expect(plans()).to.deep.equal(['move', 'move'])
      gamma.members[0].hasStopped = true
      expect(plans()).to.deep.equal(['recover-chain', 'recover-chain'])
    })

    it('leads a signer to a sender’s epochs only if it was restored, and its chain lacks that cell', () => {
      const restored = { type: 'cell-generation', cell: 'home', generation: 1, members: [TWO] }
      const plan = (cell, unaccepted, away = ['beta', 'gamma']) =>
        kinds(planFor(mesh({ away, chain: { unaccepted }, sendersAhead: [{ cell, checkpoint: '99:C' }] })))
      expect(plan('delta', restored)).to.deep.equal(['follow'])
      for (const steps of [plan('beta', restored), plan('delta', null), plan('delta', restored, ['beta'])])
        expect(steps).not.to.include('follow')
    })

    it('prints a line in return if this cell has a new generation too', () => {
      const unaccepted = { type: 'cell-generation', cell: 'home', generation: 1, members: [TWO] }
      const facts = mesh({ chain: { problem: HALT, unaccepted, underWay: { without: [], waiting: [] } } })
      const { line } = planFor(facts, accept({ generation: 1, members: ['heir'] }), true)
      expect(readLine('mesh', line)).to.deep.include({ cell: 'home', members: [TWO] })
    })

    it('refuses a line that is cut, of another mesh, or against an operator who is there', () => {
      const [line] = accept({ without: ['gamma'] }).accept
      for (const wrong of [
        line.slice(0, -1),
        line.replace('gamma', 'gamm'),
        '',
        lineOf('other', { cell: 'beta', epoch: 1 }),
      ])
        expect(() => readLine('mesh', wrong)).to.throw('incomplete or mistyped')
      expect(() => planFor(mesh(), { accept: [line] })).to.throw('gamma is connected')
      expect(() => planFor(mesh(), accept({ without: ['home'] }))).to.throw('this operator is gone')
      expect(planFor(mesh({ chain: { recoveredAt: 21 } }), accept({})).steps).to.deep.equal([])
    })

    it('stores the trust in a sender first, unless its key is revoked or it displaces signers that are not named', () => {
      const flags = accept({
        generation: 1,
        members: ['stranger'],
        contact: { key: 'stranger', addresses: ['/ip6/::1/tcp/1'] },
      })
      expect(actions(planFor(mesh({ away: ['beta'], cell: { leader: null } }), flags))).to.deep.equal([
        { kind: 'trust', peerId: 'stranger', cell: 'beta', addresses: ['/ip6/::1/tcp/1'] },
      ])
      expect(() => planFor(mesh(), flags)).to.throw('still answer: beta')
      expect(() => planFor(mesh(), accept({ generation: 1, members: ['stranger'] }))).to.throw('still answer: beta')
      expect(kinds(planFor(mesh(), { ...flags, displace: ['beta'] }))).to.deep.equal(['trust'])
      expect(() => planFor(mesh({ chain: { revoked: [{ peerId: 'stranger', cell: 'beta' }] } }), flags)).to.throw(
        'a recovery line cannot undo that',
      )
    })

    it('takes no operator that refuses this node for absent', () => {
      const refusal = { ...named('gamma'), cell: 'gamma', side: 'remote', code: 'E_CERT_REVOKED', isKnown: true }
      const refused = (isRevoked) =>
        mesh({ away: ['gamma'], chain: { problem: HALT }, refusals: [{ ...refusal, isRevoked }] })
      const plan = planFor(refused(false))
      expect(plan.steps).to.deep.equal([])
      expect(adviceIn(plan)).not.to.include('--lost')
      expect(readLine('mesh', plan.introduction).contact.key).to.equal(TWO)
      expect(() => planFor(refused(false), { lost: ['gamma'] })).to.throw('gamma runs')
      expect(adviceIn(planFor(refused(true)))).to.include('--new-key')
      expect(kinds(planFor(refused(true), { newKey: true }))).to.deep.equal(['new-key'])
      expect(planFor(mesh(), { newKey: true }).steps).to.deep.equal([])
      const unproven = mesh({ refusals: [{ ...refusal, code: 'E_CERT_NOT_FROM_GENESIS' }] })
      expect(planFor(unproven, { newKey: true }).steps).to.deep.equal([])
    })

    it('prints its line for a node that has continued the chain from before this operator joined', () => {
      const problem = { code: 'E_CHAIN_RECOVERED', message: 'beta went on', details: { kind: 'operator-forgotten' } }
      const plan = planFor(mesh({ chain: { problem } }))
      expect(plan).to.deep.include({ steps: [], outlook: 'stuck' })
      expect(readLine('mesh', plan.introduction).contact.key).to.equal(TWO)
    })

    it('offers to withdraw a recovery without an operator who is back, and finishes one that it has signed', () => {
      const pledged = (hasSigned) =>
        mesh({ chain: { problem: HALT, underWay: { without: ['gamma'], hasSigned, waiting: [] } } })
      expect(planFor(pledged(false))).to.deep.include({ steps: [], line: null, outlook: 'stuck' })
      expect(kinds(planFor(pledged(false), { cancel: true }))).to.deep.equal(['withdraw'])
      expect(() => planFor(pledged(true), { cancel: true })).to.throw('can only be finished')
      expect(actions(planFor(pledged(true)))).to.deep.equal([{ kind: 'recover-chain', without: [], accept: [] }])
    })

    it('follows a recovery that it has missed, after giving up epochs beyond it', () => {
      const problem = { code: 'E_CHAIN_RECOVERED', message: 'beta follows a recovery' }
      const missed = (height) => mesh({ chain: { problem, offered: { height, checkpoint: 'C', by: 'beta' } } })
      expect(kinds(planFor(missed(30)))).to.deep.equal(['follow'])
      expect(kinds(planFor(missed(15)))).to.deep.equal(['set-aside', 'follow'])
    })
  })
})

describe('a member that has just rejoined a later generation', () => {
  const rejoined = (leader) =>
    household({
      away: ['one'],
      members: { one: { seat: 'none', status: 'revoked', rights: [] } },
      cell: { leader: named(leader) },
      others: { friend: 1 },
      chain: { problem: { code: 'E_SYNC_NOBODY', message: 'no connected node serves epochs' } },
    })

  it('waits for the epochs of its leader before it signs a recovery of the chain', () => {
    expect(planFor(rejoined('three'), { yes: true }, true)).to.deep.include({ steps: [], outlook: 'wait' })
    expect(kinds(planFor(rejoined('three'), { yes: true }))).to.deep.equal(['recover-chain'])
    expect(kinds(planFor(rejoined('two'), { yes: true }, true))).to.deep.equal(['recover-chain'])
  })
})

describe('a voter of two with a damaged log', () => {
  const fault = { code: 'E_CELL_LOG_CORRUPT', message: 'the Raft log is damaged' }
  const findFirst = (members, flags?) =>
    planFor({ fault, cell: household({ members }).cell }, flags).advice.flatMap(({ actions = [] }) => actions)[0]

  it('is told to recover the cell on the other voter first, unless that one is lost or has a quorum', () => {
    const ofTwo = { three: { seat: 'none' } }
    expect(findFirst(ofTwo)).to.deep.include({ args: ['--keep', 'one'], names: ['one'], if: 'damaged' })
    expect(findFirst(ofTwo, { lost: ['one'] })).to.equal(undefined)
    expect(findFirst({})).to.equal(undefined)
  })
})

describe('the plan that doctor shows', () => {
  const commands = (facts) => adviseByPlan(facts).actions.map(({ verb, args }) => [verb, ...args].join(' '))

  it('is absent for a healthy cell', () => {
    expect(adviseByPlan(household())).to.equal(undefined)
  })

  it('names the voters that are away, and takes none of them for lost by itself', () => {
    const { text, actions } = adviseByPlan(survivor())
    expect(text).to.include('If they are lost for good, run `kairos recover --lost one three`')
    expect(actions).to.deep.include({ verb: 'recover', args: ['--lost', 'one', 'three'], on: 'here', if: 'lost' })
  })

  it('offers a way on when the only missing voter cannot start', () => {
    const facts = survivor()
    facts.cell.members = facts.cell.members.filter(({ name }) => name !== 'three')
    const keep = { verb: 'recover', args: ['--keep', facts.self.name], on: 'here', if: 'damaged' }
    expect(adviseByPlan(facts).actions).to.deep.include(keep)
    expect(adviseByPlan(survivor()).actions).not.to.deep.include(keep)
  })

  it('does not offer --lost for a voter that refuses this node, because the command would refuse that', () => {
    const refusals = [{ ...named('one'), cell: 'alpha', side: 'remote', code: 'E_CERT_EXPIRED', isKnown: true }]
    expect(commands({ ...survivor(), refusals })).to.include('recover --lost three')
    expect(() => planFor({ ...survivor(), refusals }, { lost: ['one', 'three'] })).to.throw('one runs')
  })

  it('tells a node without a leader first that it may have been replaced, if a stranger refuses it', () => {
    const { text } = adviseByPlan(survivor({ disownedBy: 'laptop' }))
    expect(text).to.match(/^laptop says that this node was removed or replaced.*Start one, three/)
  })

  it('offers a ticket to a node whose cell may have replaced every member that it knows', () => {
    expect(commands({ ...survivor(), isStranded: true })).to.include.members(['join TICKET', 'recover --accept LINE'])
  })

  it('also tells such a node how to give up voters that are lost', () => {
    expect(commands({ ...survivor(), isStranded: true })).to.include('recover --lost one three')
  })

  it('points to the command if that has steps to take', () => {
    const facts = household({ clock: { system: 'now', isBehindRecords: true } })
    expect(commands(facts)).to.deep.equal(['recover'])
    expect(adviseByPlan(facts).text).to.include('Take the recorded times back')
  })
})
