import { expect } from 'chai'
import { gateAudiences } from '../../../../node/mesh/network/patches/limit-gates.ts'

const OF_CELL = ['signals', 'oscillators', 'registers'].map((kind) => `/kairos/cell-${kind}/1/MESH/home`)
const PRIVATE = [...OF_CELL, '/kairos/cell-topics/1/MESH/3/home']
const SHARED = [
  ...['signals', 'oscillators', 'registers'].map((kind) => `/kairos/${kind}/1/MESH`),
  '/kairos/topics/1/MESH/3',
]
const CLOCKS = '/kairos/clocks/1/MESH'
const ALL = [...PRIVATE, ...SHARED, CLOCKS]

/** @returns what gossipsub sees of a peer that asks for these topics in every way */
function askFor(topics: string[], member?: { cell: string; role: string }) {
  const pubsub = { mcache: { get: ([at]) => ({ topic: topics[at] }) }, handleReceivedRpc: (_, rpc) => rpc }
  gateAudiences(
    pubsub,
    { meshId: 'MESH', self: { cell: 'home' }, member: () => member },
    ALL.map((topic) => ({ topic })),
  )
  const { subscriptions, messages, control } = pubsub.handleReceivedRpc('peer', {
    subscriptions: topics.map((topic) => ({ topic, subscribe: true })),
    messages: topics.map((topic) => ({ topic })),
    control: { graft: topics.map((topicID) => ({ topicID })), iwant: [{ messageIDs: topics.map((_, at) => [at]) }] },
  })
  const heard = subscriptions.map(({ topic }) => topic)
  expect(control.graft.map(({ topicID }) => topicID)).to.deep.equal(heard)
  expect(control.iwant[0].messageIDs.map(([at]) => topics[at])).to.deep.equal(heard)
  return { heard: heard.filter(pubsub.allowedTopics.has), messages }
}

describe('the audiences of gossip', () => {
  it('give the topics of a cell only to its full and light nodes', () => {
    for (const role of ['full', 'light']) {
      expect(askFor(ALL, { cell: 'home', role }).heard).to.deep.equal(ALL)
      expect(askFor(ALL, { cell: 'friend', role }).heard).to.deep.equal([...SHARED, CLOCKS])
    }
  })

  it('give no data to a witness, a relay or a stranger', () => {
    for (const cell of ['home', 'friend'])
      for (const role of ['witness', 'relay']) expect(askFor(ALL, { cell, role }).heard).to.deep.equal([CLOCKS])
    expect(askFor(ALL).heard).to.deep.equal([CLOCKS])
  })

  it('note who hears the topics of another cell, but take no message on them', () => {
    const theirs = OF_CELL.map((topic) => topic.replace('home', 'friend'))
    const asked = [...theirs, '/kairos/cell-signals/1/MESH/third', '/kairos/cell-signals/1/MESH/more/friend']
    expect(askFor(asked, { cell: 'friend', role: 'full' })).to.deep.equal({ heard: theirs, messages: [] })
  })
})
