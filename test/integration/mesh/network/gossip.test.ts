import { expect } from 'chai'
import { RPC } from '@libp2p/gossipsub/message'
import { peerIdFromString } from '@libp2p/peer-id'
import * as varint from 'uint8-varint'
import { TopicValidatorResult, type Message, type TopicValidatorFn } from '@libp2p/gossipsub'
import type { Network } from '../../../../node/mesh/network/types.ts'
import { topicValidator } from '../../../../node/mesh/network/gossip/gossip.ts'
import { ReplayWindow } from '../../../../node/mesh/network/gossip/replay-window.ts'
import { eventually } from '../../../helpers/processes.ts'
import { addressOf, openTopic, patience, TestMesh, until, untilLinked } from './mesh.ts'

const TOPIC = '/t'

describe('network: gossip', () => {
  let mesh: TestMesh

  afterEach(() => mesh.stopAll())

  it('delivers everything among twelve nodes on one address, nobody below zero', async () => {
    mesh = await TestMesh.create(Array.from({ length: 12 }, () => 'full' as const))
    const topics = mesh.seats.map(() => openTopic(TOPIC))
    const nodes: Network[] = []
    for (const [index, topic] of topics.entries()) nodes.push(await mesh.start(index, { topics: [topic] }))
    const [first, ...others] = nodes
    for (const node of others) await node.connect(addressOf(first as Network), patience())
    // The rest of the mesh they find by themselves.
    await until(() => nodes.every(({ pubsub }) => pubsub.getSubscribers(TOPIC).length >= 8))
    for (let round = 0; round < 10; round++) {
      await Promise.all(nodes.map((node, index) => node.publish(TOPIC, Uint8Array.of(round, index))))
      // The nodes of one process share gossipsub's counter, so the replay windows are twelve times narrower here.
      await until(() => topics.every(({ delivered }) => delivered.length === 11 * (round + 1)))
    }
    const scores = (await Promise.all(nodes.map((node) => node.peers()))).flat().map(({ score }) => score)
    expect(Math.min(...scores)).to.be.at.least(0)
  })

  it('forwards a message of a patient topic to a node that does not listen to its author', async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'])
    const heard = openTopic(TOPIC)
    const start = (index: number, topic = openTopic(TOPIC)) =>
      mesh.start(index, { topics: [{ ...topic, isPatient: true }] })
    const [author, bridge, far] = [await start(0), await start(1), await start(2, heard)]
    far.penalise(mesh.seat(0).peerId, 1000)
    for (const node of [author, far]) await node.connect(addressOf(bridge), patience())
    for (const node of [author, far]) await untilLinked(TOPIC, node, bridge)
    await author.publish(TOPIC, Uint8Array.of(1))
    await until(() => heard.delivered.length > 0)
    expect(heard.delivered.map(({ carrier }) => carrier.toString())).to.deep.equal([mesh.seat(1).peerId])
  })

  it('delivers again in both directions after a burst that overflows the stream to a peer', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const topics = [openTopic(TOPIC), openTopic(TOPIC)]
    const [author, slow] = [await mesh.start(0, { topics: [topics[0]] }), await mesh.start(1, { topics: [topics[1]] })]
    // A new node soon pushes its identity, which would open the streams too.
    for (const { libp2p } of [author, slow]) await libp2p.unhandle('/ipfs/id/push/1.0.0')
    await author.connect(addressOf(slow), patience())
    await untilLinked(TOPIC, author, slow)
    const [connection] = author.libp2p.getConnections()
    const stream = author.pubsub.streamsOutbound.get(mesh.seat(1).peerId).rawStream
    // The peer is still too slow for the first attempt at a new stream.
    const newStream = connection.newStream.bind(connection)
    let refusals = 1
    connection.newStream = (protocols, options) =>
      String(protocols).includes('meshsub') && refusals-- > 0
        ? Promise.reject(new Error('timed out'))
        : newStream(protocols, options)
    for (let burst = 0; burst < 3 && stream.status === 'open'; burst++)
      await Promise.all(Array.from({ length: 40 }, () => author.publish(TOPIC, new Uint8Array(200_000))))
    expect(stream.status).to.equal('aborted')
    await eventually(
      'each node hears the other',
      async () => {
        for (const node of [author, slow]) await node.publish(TOPIC, Uint8Array.of(1))
        return topics.every(({ delivered }) => delivered.some(({ data }) => data.length === 1))
      },
      15_000,
    )
    expect(connection.status).to.equal('open')
  })

  it('signs its messages with the numbers that the node chooses', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const numbers = [7n, 5000n]
    const target = await mesh.start(0, { topics: [openTopic(TOPIC)] })
    const author = await mesh.start(1, { topics: [openTopic(TOPIC)], nextSequence: () => numbers.shift()! })
    const heard: bigint[] = []
    target.pubsub.addEventListener('message', ({ detail }) => heard.push(detail.sequenceNumber))
    await author.connect(addressOf(target), patience())
    await untilLinked(TOPIC, author, target)
    for (const byte of [1, 2]) await author.publish(TOPIC, Uint8Array.of(byte))
    await until(() => heard.length === 2)
    expect(heard).to.deep.equal([7n, 5000n])
  })

  it('takes a message once, however often it is replayed, and after a restart', async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'])
    const heard = openTopic(TOPIC)
    let target = await mesh.start(0, { topics: [heard] })
    const author = await mesh.start(1, { topics: [openTopic(TOPIC)] })
    const replayer = await mesh.start(2, { topics: [openTopic(TOPIC)] })
    const recorded: Message[] = []
    replayer.pubsub.addEventListener('message', ({ detail }) => recorded.push(detail))
    await author.connect(addressOf(replayer), patience())
    await author.connect(addressOf(target), patience())
    for (const node of [replayer, target]) await untilLinked(TOPIC, author, node)
    for (let i = 0; i < 3; i++) await author.publish(TOPIC, Uint8Array.of(i))
    await until(() => heard.delivered.length === 3 && recorded.length === 3)
    await mesh.stop(author)
    await mesh.stop(target)
    const again = openTopic(TOPIC)
    target = await mesh.start(0, { topics: [again] })
    await replayer.connect(addressOf(target), patience())
    const stream = await replayer.libp2p.dialProtocol(peerIdFromString(mesh.seat(0).peerId), '/meshsub/1.2.0')
    for (const message of recorded) stream.send(rpcOf(message))
    await until(() => replayer.pubsub.getSubscribers(TOPIC).length === 1)
    await replayer.publish(TOPIC, Uint8Array.of(9))
    await until(() => again.delivered.length > 0)
    expect(again.delivered.map(({ data }) => data[0])).to.deep.equal([9])
  })

  it('does not blame a peer that returns its own messages after its clock has jumped', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const verdicts: string[] = []
    const onVerdict = (_, { kind }) => void verdicts.push(kind)
    const author = await mesh.start(0, { topics: [openTopic(TOPIC)], onVerdict })
    const carrier = await mesh.start(1, { topics: [openTopic(TOPIC)] })
    const recorded: Message[] = []
    carrier.pubsub.addEventListener('message', ({ detail }) => recorded.push(detail))
    await author.connect(addressOf(carrier), patience())
    await untilLinked(TOPIC, author, carrier)
    for (let i = 0; i < 3; i++) await author.publish(TOPIC, Uint8Array.of(i))
    await until(() => recorded.length === 3)
    const { now } = Date
    Date.now = () => now() + 600_000
    try {
      await until(() => author.pubsub.seenCache.size === 0)
      const stream = await carrier.libp2p.dialProtocol(author.libp2p.peerId, '/meshsub/1.2.0')
      for (const message of recorded) stream.send(rpcOf(message))
      await until(() => verdicts.length === 3)
    } finally {
      Date.now = now
    }
    expect(verdicts).to.deep.equal(['ignore', 'ignore', 'ignore'])
    expect((await author.peers()).map(({ score }) => score >= 0)).to.deep.equal([true])
  })

  it('lets a peer graft every topic once during its backoff, as after a restart, and bans one that goes on', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const topics = [TOPIC, '/a', '/b', '/c', '/d', '/e'].map(openTopic)
    const [target, peer] = [await mesh.start(0, { topics }), await mesh.start(1, { topics: [openTopic(TOPIC)] })]
    await peer.connect(addressOf(target), patience())
    await untilLinked(TOPIC, target, peer)
    const stream = await peer.libp2p.dialProtocol(target.libp2p.peerId, '/meshsub/1.2.0')
    const send = (control) => {
      const rpc = RPC.encode({ subscriptions: [], messages: [], control })
      stream.send(Buffer.concat([varint.encode(rpc.length), rpc]))
    }
    const all = topics.map(({ topic }) => ({ topicID: topic }))
    const id = mesh.seat(1).peerId
    send({ prune: all })
    send({ graft: all })
    const readPenalty = () => target.pubsub.dumpPeerScoreStats()[id].behaviourPenalty
    await until(() => readPenalty() > all.length)
    // Gossipsub caches a score for one heartbeat, so the score includes the penalty once that has decayed twice.
    await until(() => readPenalty() < 2 * all.length * 0.85)
    expect((await target.peers()).map(({ score }) => score >= 0)).to.deep.equal([true])
    for (let round = 0; round < 2; round++) send({ graft: all })
    await until(() => target.libp2p.getConnections(peer.libp2p.peerId).length === 0)
  })
})

describe('network: topic validator', () => {
  const signed = (author: string, sequenceNumber: bigint) =>
    ({
      type: 'signed',
      from: peerIdFromString(author),
      topic: TOPIC,
      data: Uint8Array.of(1),
      sequenceNumber,
    }) as Message

  let mesh: TestMesh
  let now: number
  let validate: TopicValidatorFn
  const topic = openTopic(TOPIC)
  const floods: string[] = []

  beforeEach(async () => {
    mesh = await TestMesh.create(['full', 'full'])
    now = 1000
    floods.length = 0
    topic.delivered.length = 0
    validate = topicValidator(
      { ...topic, budget: { ratePerSecond: 1, burst: 3 } },
      {
        self: peerIdFromString(mesh.seat(0).peerId),
        replay: new ReplayWindow(),
        now: () => now,
        onFlood: (author) => floods.push(author),
      },
    )
  })

  it('delivers what is fresh and within budget, ignores the rest, and holds a flood against its author alone', () => {
    const author = mesh.seat(1).peerId
    const results = Array.from({ length: 60 }, (_, i) => validate(peerIdFromString(author), signed(author, BigInt(i))))
    expect(results.filter((result) => result === TopicValidatorResult.Accept)).to.have.length(3)
    // What gossipsub is told to reject it holds against honest carriers, too.
    expect(results).to.not.include(TopicValidatorResult.Reject)
    expect(floods).to.deep.equal(Array.from({ length: 30 }, () => author))
    expect(topic.delivered).to.have.length(3)
    now += 60_000
    expect(validate(peerIdFromString(author), signed(author, 2n))).to.equal(TopicValidatorResult.Ignore)
    expect(topic.delivered).to.have.length(3)
  })

  it('rejects what nobody signed', () => {
    const unsigned = { type: 'unsigned', topic: TOPIC, data: Uint8Array.of(1) } as const
    expect(validate(peerIdFromString(mesh.seat(1).peerId), unsigned)).to.equal(TopicValidatorResult.Reject)
  })
})

/** What anyone can record and send again. */
function rpcOf(message: Message): Uint8Array {
  if (message.type !== 'signed') throw new Error('gossip is signed')
  const seqno = Buffer.alloc(8)
  seqno.writeBigUInt64BE(message.sequenceNumber)
  const { data, topic, signature } = message
  const from = message.from.toMultihash().bytes
  const rpc = RPC.encode({ subscriptions: [], messages: [{ from, data, seqno, topic, signature }] })
  return Buffer.concat([varint.encode(rpc.byteLength), rpc])
}
