import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { NO_RECOVERY } from '../../../../consensus/chain/index.ts'
import {
  distrustsOwnCell,
  hasDiverged,
  INITIAL,
  isCurrent,
  mayHaveStrayed,
  step,
} from '../../../../consensus/chain/participation/machine.ts'
import { NEXT_DUTIES, NEXT_ROUTES } from '../../../../consensus/chain/participation/transitions.ts'
import { DUTIES } from '../../../../consensus/chain/participation/types.ts'
import { completeFacts, startParticipant } from '../../../helpers/chain/participant.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { newSeeds } from '../../../helpers/seeds.ts'
import { Dice } from '../../../simulation/dice.ts'
import { TestMesh } from './mesh.ts'

const HEAD = 12

describe('the state machine of a node’s part in the chain', () => {
  const states = []
  let epochs
  before(() => {
    const mesh = new TestMesh({ a: 1, b: 1, c: 1, d: 1 })
    for (let height = 0; height <= HEAD; height++) {
      mesh.advanceTo(height)
      states.push(mesh.state)
    }
    epochs = mesh.finals.map(({ bytes, block, certificate }) => ({ block: { bytes, value: block.value }, certificate }))
  })

  /** A validator at epoch 1, whose ports change its facts. They fail if the engine could contradict an earlier vote. */
  async function startNode(given = {}, ports = {}) {
    const node = { did: [], timer: undefined, isRunning: false }
    const self = { key: epochs[0].certificate.signatures[0].validator, cell: 'a' }
    const write = (what, changes) => {
      node.did.push(what)
      Object.assign(facts, changes)
    }
    const writeAtRest = async (...change) => (node.isRunning ? expect.fail('the engine runs') : write(...change))
    const participant = startParticipant(
      { self, chain: states[1], logHeight: 1, ...given },
      {
        clock: {
          after(ms, run) {
            node.timer = { ms, run }
            return () => (node.timer = undefined)
          },
        },
        async startEngine() {
          expect(facts.logHeight).to.be.at.most(facts.chain.height + 1)
          await writeAtRest('start')
          node.isRunning = true
        },
        async stopEngine() {
          write('stop')
          node.isRunning = false
        },
        commit: async (some) => write('commit', { chain: states[some.at(-1).certificate.height] }),
        moveLog: (logHeight) => writeAtRest(`log ${logHeight}`, { logHeight }),
        renewRequest: async (at) =>
          write('renew', { memory: { ...facts.memory, request: { ...facts.memory.request, at } } }),
        ...ports,
      },
    )
    const { facts } = participant
    const send = (type, fields = {}) => participant.send({ type, fetched: facts.chain.height, ...fields })
    const unsigned = (epoch) => ({ ...epoch, certificate: { ...epoch.certificate, signatures: [] } })
    const storeAt = (height) => () => writeAtRest('jump', { chain: states[height] })
    await send('changed')
    return Object.assign(node, {
      participant,
      facts,
      send,
      duty: () => participant.state.duty,
      async survey(...claims) {
        const heads = claims.map((claim, at) => ({ id: String(at), lowest: 1, ...claim }))
        return (await send('ready')).type === 'survey' ? send('surveyed', { heads }) : undefined
      },
      expire() {
        node.timer?.run()
        return send('changed')
      },
      replay(count, isSigned = false) {
        const next = epochs.slice(facts.chain.height, facts.chain.height + count)
        return participant.commit(isSigned ? next : next.map(unsigned))
      },
      skip: (height, signed = 0) => participant.skip(states[height], signed, storeAt(height)),
      recover: (height) => participant.recover(height, storeAt(height)),
    })
  }

  const askAt = (at, issued) => ({
    ...NO_RECOVERY,
    request: { without: [], accept: [], isWithdrawn: false, at, issued },
  })

  it('lets one of several validators vote only after a peer has answered', async () => {
    const node = await startNode()
    await node.survey()
    expect([node.duty(), node.timer]).to.deep.equal(['asking', undefined])
    await node.survey({ height: 1 })
    expect(node.duty()).to.equal('voting')
  })

  it('lets a sole validator wait only for as long as it can expect a peer', async () => {
    const alone = (height) => ({ chain: { ...states[height], validators: states[0].validators.slice(0, 1) } })
    for (const [facts, ms] of [
      [{ ...alone(1), genesisAgeMs: 3_600_000 }, undefined],
      [{ ...alone(1), knowsPeers: true }, 10_000],
      [{ ...alone(0), genesisAgeMs: 3_600_000 }, 45_000],
      [alone(0), undefined],
    ]) {
      const node = await startNode(facts)
      expect([node.timer?.ms, node.isRunning]).to.deep.equal([ms, ms === undefined])
      await node.expire()
      expect(node.duty()).to.equal('voting')
    }
  })

  it('waits for promised epochs only while they arrive, and not beyond a stop', async () => {
    const [node, stopping] = [await startNode(), await startNode()]
    for (const one of [node, stopping]) await one.survey({ height: 1000 })
    await node.replay(1)
    await node.expire()
    expect(node.duty()).to.equal('asking')
    await node.expire()
    await stopping.send('stopping')
    expect([node.duty(), stopping.timer, stopping.did]).to.deep.equal(['voting', undefined, []])
  })

  it('moves the log before it stores an epoch with an unknown own vote, and gives up at the third', async () => {
    const node = await startNode()
    await node.survey({ height: 1 })
    await node.replay(2, true)
    expect(node.did).to.deep.equal(['start', 'stop', 'log 4', 'commit', 'commit', 'start'])
    await node.replay(HEAD, true)
    expect([node.duty(), node.isRunning, node.facts.chain.height]).to.deep.equal(['duplicate', false, HEAD])
  })

  it('abstains after an epoch that it holds back, if that one or an earlier one shows a lost vote', async () => {
    for (const height of [2, 3]) {
      const node = await startNode()
      await node.survey({ height })
      await node.replay(height - 2, true)
      await node.participant.hold(epochs[height - 1])
      await node.send('fetched', { fetched: height })
      await node.replay(1, true)
      await node.send('fetched')
      expect([node.duty(), node.facts.logHeight]).to.deep.equal(['abstaining', height + 2])
    }
  })

  it('does not vote after one of its own epochs that a new log has never seen', async () => {
    for (const count of [1, 2]) {
      const node = await startNode({ logHeight: 3, isLogBlank: true })
      await node.survey({ height: 1 + count })
      await node.replay(count, true)
      await node.send('fetched')
      expect([node.duty(), node.facts.logHeight]).to.deep.equal(['abstaining', count + 3])
    }
  })

  it('asks again, and suspects no twin, when its lost votes show only after a first answer', async () => {
    const node = await startNode()
    await node.survey({ height: 1 })
    node.participant.hint({ type: 'behind', height: 11 })
    await node.survey({ height: 10 })
    await node.replay(9, true)
    await node.send('fetched')
    expect([node.duty(), node.facts.logHeight, node.did.lastIndexOf('start')]).to.deep.equal(['abstaining', 12, 0])
    await node.replay(1)
    expect(node.duty()).to.equal('voting')
  })

  it('never votes again after a write has failed', async () => {
    const node = await startNode({}, { moveLog: () => Promise.reject(new Error('no space')) })
    await node.survey({ height: 1 })
    expect(await node.skip(9, 9).catch(String)).to.include('no space')
    await node.send('changed')
    expect([node.duty(), node.did]).to.deep.equal(['stopped', ['start', 'stop']])
  })

  for (const way of ['skip', 'replay'])
    it(`keeps a request for a recovery through a ${way} to older epochs, but not when the chain goes on`, async () => {
      for (const [issued, claimed, duty] of [
        [states[HEAD].time, HEAD, 'pledged'],
        [states[HEAD].time - 1, HEAD, 'asking'],
        [Infinity, 2, 'asking'],
      ]) {
        const node = await startNode({ memory: askAt(1, issued) })
        await node.survey({ height: claimed })
        await node[way](HEAD)
        expect(node.duty()).to.equal(duty)
      }
    })

  it('lets a peer that only promises epochs hold up a recovery for 15 s', async () => {
    const { participant, facts } = await startNode()
    const claims = [{ height: 9, lowest: 1 }]
    const answers = [0, 14_999, 15_000].map((nowMs) => {
      facts.nowMs = nowMs
      participant.hint({ type: 'claims', claims })
      return isCurrent(participant.state, facts, claims)
    })
    expect(answers).to.deep.equal([false, false, true])
  })

  it('gives each step its facts as values, so that the steps can be replayed later', async () => {
    const steps = []
    const node = await startNode({ knowsPeers: true }, { onStep: (...inputs) => steps.push(inputs) })
    await node.survey({ height: 4 })
    await node.replay(3, true)
    node.facts.pace.silenceMs = 9000
    await node.skip(HEAD, 0)
    expect(new Set(steps.map(([, { chain }]) => chain.height)))
      .to.include(1)
      .and.include(HEAD)
    expect(steps[0][1].pace.silenceMs).to.equal(0)
    for (const [from, facts, event, outcome] of steps) expect(step(from, facts, event)).to.deep.equal(outcome)
  })

  it('distrusts its own cell only while a forgotten operator with later epochs may be present', () => {
    const chain = { height: 5, operators: [{ cell: 'home' }] }
    const contacts = { lines: [{ cell: 'beta', height: 6 }], removed: [], present: ['beta'] }
    for (const [isDistrusted, known, facts] of [
      [true, {}, {}],
      [true, { present: [] }, { nowMs: 44_999 }],
      [false, { present: [] }, {}],
      [false, { removed: ['beta'] }, {}],
      [false, { lines: [{ cell: 'beta', height: 5 }] }, {}],
      [false, { lines: [{ cell: 'home', height: 6 }], present: ['home'] }, {}],
      [false, {}, { chain: { ...chain, operators: [{ cell: 'home' }, { cell: 'gamma' }] } }],
    ]) {
      const all = completeFacts({ chain, nowMs: 45_000, ...facts })
      expect(distrustsOwnCell({ ...INITIAL, duty: 'voting' }, all, { ...contacts, ...known })).to.equal(isDistrusted)
    }
  })

  it('takes a fellow for diverged only if this node may have strayed by a recovery that the fellow lacks', () => {
    const self = { key: states[1].operators[0].members[0], cell: states[1].operators[0].cell }
    const chain = { ...states[1], recovery: { height: 1 } }
    expect(mayHaveStrayed(completeFacts({ chain: states[1] }))).to.equal(false)
    for (const [isDiverged, recoveredAt, given] of [
      [true, 0, { chain }],
      [false, 1, { chain }],
      [false, 0, { chain, self }],
      [true, 0, { chain: { ...chain, operators: chain.operators.slice(0, 1) }, self }],
    ]) {
      const take = (state, event) => step(state, completeFacts(given), { id: 'nas', ...event }).state
      const state = take(take(INITIAL, { type: 'fellow', recoveredAt }), { type: 'diverged', height: 1 })
      expect([hasDiverged(state, 'nas', 1), hasDiverged(state, 'nas', 2)]).to.deep.equal([isDiverged, false])
      expect(hasDiverged(take(state, { type: 'fellow', recoveredAt: 7 }), 'nas', 1)).to.equal(false)
    }
  })

  it('refuses a transition that its table lacks', () => {
    const facts = completeFacts({ chain: states[1], logHeight: 9 })
    expect(() => step({ ...INITIAL, duty: 'voting' }, facts, { type: 'changed' }))
      .to.throw('from voting to abstaining')
      .with.property('code', 'E_INVARIANT')
  })

  inFull.it('stays within its table, whatever peers and operators do in any order', async () => {
    const seen = new Set()
    for (const seed of newSeeds(300)) {
      const dice = new Dice(seed)
      const isFull = dice.chance(0.85)
      const node = await startNode(
        {
          chain: states[dice.whole(0, 1)],
          logHeight: isFull ? dice.whole(0, 3) : undefined,
          keep: dice.pick([0, 4]),
          configured: dice.pick([undefined, { height: 2 }]),
          ...(dice.chance(0.2) && { self: { key: new Uint8Array(32), cell: 'a' } }),
        },
        { onStep: (from, _facts, _event, { state }) => seen.add(from.duty).add(state.duty) },
      )
      const { facts } = node
      const near = () => Math.min(HEAD, facts.chain.height + dice.whole(0, 2))
      const claim = () => ({
        height: dice.pick([0, near(), 2 ** 48]),
        lowest: dice.pick([0, 2 ** 48]),
        isFellow: dice.chance(0.5),
      })
      const actions = [
        async () =>
          (await node.survey(claim(), claim()))?.type === 'skip' &&
          node.send('refused', { heads: [claim()], refusals: [] }),
        () => node.participant.hint({ type: dice.pick(['behind', 'status']), height: claim().height }),
        () => node.replay(dice.pick([1, 1, 2, HEAD]), dice.chance(0.5)),
        () => node.skip(near(), dice.pick([0, near()])),
        () => node.recover(near()),
        () => node.participant.hold(epochs[Math.min(HEAD - 1, facts.chain.height)]),
        () => node.expire(),
        () => Object.assign(facts, { nowMs: facts.nowMs + 9000, isExpired: dice.chance(0.3) }),
        () => isFull && (facts.ownRecovery = dice.pick([undefined, undefined, undefined, 'due', 'undecided'])),
        () => (facts.memory = dice.pick([NO_RECOVERY, askAt(near(), 0)])),
        () => node.send('released'),
        async () => {
          await node.send('pledging')
          expect(node.isRunning).to.equal(false)
          if (!isFull || dice.chance(0.7)) return
          facts.logHeight = Math.max(facts.logHeight, facts.chain.height + 2)
          facts.memory = { ...facts.memory, stopped: { without: [] }, signed: Uint8Array.of(1) }
        },
      ]
      for (let count = 0; count < 40; count++) await dice.pick(actions)()
      await node.send('stopping')
      expect(node.isRunning, `seed ${seed}`).to.equal(false)
    }
    expect([...seen]).to.include.members(DUTIES.filter((duty) => duty !== 'duplicate'))
  })

  it('is drawn in its README with transitions that it has', () => {
    const text = readFileSync(new URL('../../../../consensus/chain/README.md', import.meta.url), 'utf8')
    const arrows = [...text.replaceAll('running', 'voting').matchAll(/(\w+) --> (\w+)/g)]
    for (const [arrow, from, to] of arrows) expect(NEXT_DUTIES[from] ?? NEXT_ROUTES[from], arrow).to.include(to)
    expect(arrows.map(([, from]) => from)).to.include.members(Object.keys(NEXT_ROUTES))
    for (const duty of DUTIES) expect(text).to.include(`\`${duty}\``)
  })
})
