import { expect } from 'chai'
import { Gate } from '../../../../../node/extras/sensing/gates/gate.ts'

/** A node whose latest epoch signs a lock of the mains and of the clocks. */
function lockedNode(chain = {}, signed = {}) {
  const summary = { collapsed: true, clocks: { isLocked: true }, ...signed }
  const node = {
    published: [],
    wakes: 0,
    summary,
    clock: { now: () => 1000 },
    events: { publish: (_, data) => node.published.push(data) },
    ifRunning: () => ({ feedsChain: (name) => name === 'mains' }),
    chain: {
      state: { height: 7, time: 0, policy: { idleEpochMs: 60_000 } },
      startHeight: 3,
      isCurrent: true,
      contact: { isCutOff: false },
      pace: { wake: () => (node.wakes += 1) },
      summary: () => summary,
      ...chain,
    },
  }
  return node
}

describe('a gate', () => {
  it('is open during a signed lock, but not for a signal that does not feed the chain', () => {
    const gate = new Gate(lockedNode())
    expect([gate.explain('mains'), gate.explain('clocks')]).to.eql([undefined, undefined])
    expect(gate.explain('heat')).to.include('no signal heat')
  })

  for (const [title, chain, wakes] of [
    ['is cut off', { contact: { isCutOff: true } }, 0],
    ['is behind', { isCurrent: false }, 0],
    ['has only the epochs from before its start', { startHeight: 7 }, 2],
    ['has an overdue epoch', { state: { height: 7, time: -600_000, policy: { idleEpochMs: 60_000 } } }, 2],
  ])
    it(`is closed on a node that ${title}`, () => {
      const node = lockedNode(chain)
      for (const signal of ['mains', 'clocks']) expect(new Gate(node).explain(signal)).to.match(/\b7\b/)
      expect(node.wakes).to.equal(wakes)
    })

  it('keeps the locks of the clocks and of the sensors apart', () => {
    for (const signed of [{ collapsed: false }, { collapsed: null }, { dissent: { islands: 1 } }, { split: [] }]) {
      const gate = new Gate(lockedNode({}, signed))
      expect([typeof gate.explain('mains'), gate.explain('clocks')]).to.eql(['string', undefined])
    }
    for (const clocks of [undefined, { isLocked: false }]) {
      const gate = new Gate(lockedNode({}, { clocks }))
      expect([gate.explain('mains'), typeof gate.explain('clocks')]).to.eql([undefined, 'string'])
    }
  })

  it('publishes each change once, with its epoch', () => {
    const node = lockedNode()
    const gate = new Gate(node)
    for (const collapsed of [true, true, false, false, true]) {
      node.chain.state.height += 1
      node.summary.collapsed = collapsed
      gate.check('mains', 'jobs')
    }
    expect(node.published.map(({ state, epoch }) => `${state} ${epoch}`)).to.eql(['open 8', 'closed 10', 'open 12'])
  })
})
