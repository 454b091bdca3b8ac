import { hash } from 'node:crypto'
import { noise } from '@chainsafe/libp2p-noise'
import * as dagCbor from '@ipld/dag-cbor'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { expect } from 'chai'
import { Key } from 'interface-datastore'
import { createLibp2p } from 'libp2p'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { catchCode, openEmbedded } from '../../helpers/embedded.ts'
import { eventually } from '../../helpers/processes.ts'
import { until } from '../../helpers/until.ts'

describe('the libp2p of applications', () => {
  let mesh, ada, ben, till, friend
  const pubsub = (helia) => helia.libp2p.services.pubsub
  const knows = (helia, topic, other) =>
    pubsub(helia)
      .getSubscribers(topic)
      .some((peer) => peer.equals(other.libp2p.peerId))
  const callers = []
  const greet = (stream, { remotePeer }) => {
    callers.push(`${stream.protocol} ${remotePeer}`)
    stream.send(Buffer.from('hello'))
    return stream.close()
  }
  async function call(from, to, protocol) {
    for await (const chunk of await from.libp2p.dialProtocol(to.libp2p.peerId, protocol))
      return Buffer.from(chunk.subarray()).toString()
  }
  function listen(helia, topic) {
    const heard = []
    pubsub(helia).addEventListener('message', ({ detail }) => detail.topic === topic && heard.push(detail))
    pubsub(helia).subscribe(topic)
    return heard
  }
  async function expectDelivery(from, to, topic, data = Buffer.from('news')) {
    const heard = listen(to, topic)
    // Each direction has its own stream, and gossipsub drops a message that it publishes before its own is open.
    await until(() => knows(from, topic, to) && pubsub(from).streamsOutbound.has(`${to.libp2p.peerId}`))
    await pubsub(from).publish(topic, data)
    await until(() => heard.length > 0)
    expect([data.equals(heard[0].data), heard[0].from.equals(from.libp2p.peerId)]).to.eql([true, true])
  }

  before(async () => {
    mesh = await openEmbedded()
    // These two listen nowhere, and the full node between them runs no application.
    ada = await mesh.join('ada', { listen: '/p2p-circuit' })
    ben = await mesh.join('ben', { listen: '/p2p-circuit' })
    await ada.libp2p.handle(['/shop/1', '/bank/1'], greet)
  })
  after(() => mesh?.close())

  it('carries topics and protocols between members that only a third one joins', async () => {
    pubsub(ada).subscribe('chat')
    await expectDelivery(ada, ben, 'chat', Buffer.alloc(1_048_576, 'large'))
    await expectDelivery(ben, ada, 'chat')
    expect(await call(ben, ada, '/shop/1')).to.equal('hello')
    expect(ben.libp2p.getConnections(ada.libp2p.peerId).map(({ direct }) => direct)).not.to.include(true)
    expect(await catchCode(() => call(ben, ada, '/none/1'))).to.equal('UnsupportedProtocolError')
    const { cell } = JSON.parse(await mesh.kairos('ada', 'id', '--json'))
    const key = CID.createV1(
      0x55,
      await sha256.digest(Buffer.from(`kairos/pubsub/1/${cell}:${hash('sha256', 'chat').slice(0, 2)}`)),
    )
    await eventually('the DHT names the subscriber', async () =>
      (await Array.fromAsync(ben.routing.findProviders(key))).some(({ id }) => id.equals(ada.libp2p.peerId.toCID())),
    )
  })

  it('reaches another operator only if both have shared it', async () => {
    const { cell } = JSON.parse(await mesh.kairos('ada', 'id', '--json'))
    const ticket = await mesh.kairos('full', 'invite', '-q', '--cell', 'friend', '--rights', 'issue', 'found')
    await mesh.kairos('friend', 'join', ticket, '--name', 'friend', '--profile', 'test')
    friend = await mesh.start('friend', { share: cell })
    const open = await mesh.join('open', { share: ['mesh'] })
    expect(await catchCode(() => mesh.nodes.open.node.helia())).to.equal('E_INVALID_INPUT')
    await friend.libp2p.dial(ada.libp2p.getMultiaddrs())
    pubsub(ada).subscribe('private')
    const heard = listen(friend, 'private')
    await expectDelivery(open, friend, 'common')
    await expectDelivery(friend, open, 'common')
    await expectDelivery(ada, ben, 'private')
    expect([heard, knows(friend, 'private', ada), knows(ada, 'private', friend)]).to.eql([[], false, false])
    expect(await call(friend, ada, '/shop/1').catch(() => '')).to.equal('')
    await open.libp2p.handle('/shop/1', greet)
    expect(await call(friend, open, '/shop/1')).to.equal('hello')
  })

  it('sends no topic to a member with the default rights, or to another operator, also if they skip their own checks', async () => {
    const outsiders = [await mesh.join('tablet', { allow: ['default'] }), friend]
    const seen = outsiders.map((outsider) => {
      const [heard, unchecked] = [[], Object.getPrototypeOf(pubsub(outsider))]
      pubsub(outsider).addEventListener('message', ({ detail }) => heard.push(`${Buffer.from(detail.data)}`))
      if (unchecked.isStarted.call(pubsub(outsider))) unchecked.subscribe.call(pubsub(outsider), 'diary')
      return heard
    })
    for (const outsider of outsiders) await outsider.libp2p.dial(ada.libp2p.getMultiaddrs())
    await expectDelivery(ada, ben, 'diary', Buffer.from('a planted marker'))
    await expectDelivery(ben, ada, 'diary', Buffer.from('a planted marker'))
    expect([seen, outsiders.map((one) => knows(ada, 'diary', one))]).to.eql([
      [[], []],
      [false, false],
    ])
  })

  it('shares the pins of a light node, but none that links to a private pin', async () => {
    const open = await mesh.nodes.open.node.helia({ share: 'mesh' })
    async function pin(helia, value) {
      const bytes = dagCbor.encode(value)
      const cid = CID.createV1(dagCbor.code, await sha256.digest(bytes))
      await helia.blockstore.put(cid, bytes)
      await Array.fromAsync(helia.pins.add(cid))
      return cid
    }
    const [secret, first] = [await pin(ada, 'secret'), await pin(open, 'first')]
    const second = await pin(open, { previous: first })
    expect(await catchCode(() => pin(open, { secret }))).to.equal('E_INVALID_INPUT')
    const { shares } = JSON.parse(await mesh.kairos('full', 'share', 'ls', '--json'))
    expect(shares.flatMap(({ kind, name }) => (kind === 'pin' ? name : []))).to.have.members([`${first}`, `${second}`])
  })

  it('replaces the streams of pubsub when they break', async () => {
    for (const { streams } of ada.libp2p.getConnections(ben.libp2p.peerId))
      for (const stream of streams.filter(({ protocol }) => protocol.includes('pubsub')))
        stream.abort(new Error('lost'))
    await expectDelivery(ada, ben, 'later')
  })

  it('keeps applications from the names of the node, and within their limits', async () => {
    const { libp2p } = ben
    for (const name of ['/kairos/status/1.0.0', '/ipfs/id/1.0.0', '/meshsub/1.2.0', ' /kairos/x', '', 'x'.repeat(257)])
      for (const work of [
        () => libp2p.handle(['/fine/1', name], greet, { force: true }),
        () => libp2p.unhandle(name),
        () => libp2p.use(name, []),
        () => call(ben, ada, name),
        () => pubsub(ben).subscribe(name),
        () => pubsub(ben).publish(name),
      ])
        expect(await catchCode(work), `${work} ${name}`).to.equal('E_INVALID_INPUT')
    const names = Array.from({ length: 129 }, (_, n) => `/many/${n}`.padEnd(125, 'x'))
    for (const work of [
      () => pubsub(ben).publish('chat', Buffer.alloc(1_048_577)),
      () => libp2p.handle(names.slice(0, 25), greet),
      () => names.forEach((name) => pubsub(ben).subscribe(name)),
    ])
      expect(await catchCode(work), String(work)).to.equal('E_INVALID_INPUT')
    for (const name of names) pubsub(ben).unsubscribe(name)
    await libp2p.handle(names.slice(0, 24), greet)
    await until(async () => (await ada.libp2p.peerStore.get(libp2p.peerId)).protocols.includes(names[23]))
    expect(await catchCode(() => libp2p.stop())).to.equal('E_HELIA_UNSUPPORTED')
  })

  it('ends with its node, and meets its peers again after a restart', async () => {
    const [key, events] = [new Key('/kept'), []]
    await ben.datastore.put(key, Uint8Array.of(7))
    ben.events.addEventListener('stop', ({ type }) => events.push(type))
    await mesh.nodes.ben.stop()
    expect(events).to.eql(['stop'])
    for (const work of [() => pubsub(ben).publish('chat'), () => call(ben, ada, '/shop/1'), () => ben.libp2p.start()])
      expect(await catchCode(work), String(work)).to.equal('E_STOPPING')
    expect(await catchCode(() => ben.datastore.put(key, Uint8Array.of(8)))).to.equal('E_STORAGE_CLOSED')
    await until(() => !knows(ada, 'chat', ben))
    ben = await mesh.start('ben')
    expect([...(await ben.datastore.get(key))]).to.eql([7])
    await expectDelivery(ada, ben, 'chat')
    await mesh.nodes.ben.stop()
  })

  it('holds a limited member to the prefix of its right', async () => {
    till = await mesh.join('till', { allow: ['libp2p.use:/shop/'] })
    expect(await call(till, ada, '/shop/1')).to.equal('hello')
    await expectDelivery(till, ada, '/shop/sales')
    await expectDelivery(ada, till, '/shop/prices')
    for (const work of [
      () => call(till, ada, '/bank/1'),
      () => till.libp2p.handle('/bank/1', greet),
      () => pubsub(till).subscribe('chat'),
      () => pubsub(till).publish('chat'),
      () => Array.fromAsync(till.routing.findProviders(ada.libp2p.peerId.toCID())),
      () => till.libp2p.getConnections(ada.libp2p.peerId)[0].newStream('/bank/1'),
    ])
      expect(await catchCode(work), String(work)).to.equal('E_FORBIDDEN')

    // The methods of gossipsub's class skip the member's own checks, so its peer must refuse.
    const [heard, unchecked] = [listen(ada, 'chat'), Object.getPrototypeOf(pubsub(till))]
    unchecked.subscribe.call(pubsub(till), 'chat')
    expect((await unchecked.publish.call(pubsub(till), 'chat', Uint8Array.of(1))).recipients).to.have.length(1)
    await expectDelivery(till, ada, '/shop/sales')
    expect([heard, knows(ada, 'chat', till)]).to.eql([[], false])
    expect(callers.filter((caller) => caller.startsWith('/bank/'))).to.eql([])
  })

  it('serves neither a stranger nor a revoked member', async () => {
    await till.libp2p.handle('/shop/1', greet)
    const before = callers.length
    const stranger = await createLibp2p({
      transports: [tcp()],
      connectionEncrypters: [noise()],
      streamMuxers: [yamux()],
    })
    const refusal = await catchCode(() => stranger.dialProtocol(till.libp2p.getMultiaddrs(), '/shop/1'))
    await stranger.stop()
    expect(refusal).to.equal('EncryptionFailedError')
    await mesh.kairos('full', 'peer', 'rm', String(till.libp2p.peerId))
    await until(() => !knows(ada, '/shop/prices', till))
    const dial = () => ada.libp2p.dialProtocol(till.libp2p.getMultiaddrs(), '/shop/1')
    expect(await catchCode(dial)).not.to.equal('no error')
    expect(callers).to.have.length(before)
  })
})
