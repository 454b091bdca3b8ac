import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { isDiallable } from '../../../../node/mesh/network/addresses/address-range.ts'
import { HolePunch, punchTargets } from '../../../../node/mesh/network/reach/hole-punch.ts'
import { Upgrades } from '../../../../node/mesh/network/reach/upgrades.ts'
import { Reconnect } from '../../../../node/mesh/network/connections/reconnect.ts'
import { FAKE_PEER } from '../../../helpers/api/fake-operations.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { until } from '../../../helpers/network/libp2p-pair.ts'

const [DNS4, IP6ZONE, P2P] = [[54], [42], [0xa5, 3]]

/** Builds an address from bytes, with a component in the middle that no text could describe. */
function addressWith(code: number[], value: string) {
  const [head, tail] = [multiaddr('/ip4/192.0.2.1'), multiaddr(`/tcp/2000/p2p/${FAKE_PEER}`)]
  return multiaddr(Uint8Array.from([...head.bytes, ...code, value.length, ...Buffer.from(value), ...tail.bytes]))
}

describe('addresses from a hostile member', () => {
  const broken = [
    addressWith(DNS4, 'a/b'),
    addressWith(DNS4, 'a\nb'),
    addressWith(IP6ZONE, '/'),
    addressWith(P2P, '\x01\x02'),
  ]

  it('are not kept when their text cannot be read back or printed', () => {
    expect(broken.filter(isDiallable)).to.deep.equal([])
    const sound = ['/dns4/example.org/tcp/443/tls/ws', `/ip6/2001:db8::1/tcp/1/p2p/${FAKE_PEER}/p2p-circuit`]
    expect(sound.filter((text) => isDiallable(multiaddr(text)))).to.deep.equal(sound)
  })

  it('do not throw in the listener for identify, which would end the process', () => {
    const punch = new HolePunch({})
    for (const observedAddr of broken)
      expect(() => punch.observe({ connection: { direction: 'outbound', direct: true }, observedAddr })).not.to.throw()
  })

  it('do not keep a node from starting when an earlier release has stored them', async () => {
    const merged = Promise.withResolvers()
    const libp2p = Object.assign(new EventTarget(), {
      getPeers: () => [],
      getConnections: () => [],
      peerStore: { merge: async (_, { multiaddrs }) => merged.resolve(multiaddrs.join()) },
    })
    const remembered = [{ peerId: FAKE_PEER, addresses: [String(broken[0]), '/ip4/192.0.2.1/tcp/1'], seen: 0 }]
    const reconnect = new Reconnect({
      libp2p,
      remembered,
      bootstrap: [],
      isBanned: () => false,
      dial: async () => ({}),
    })
    await reconnect.start()
    expect(await merged.promise.finally(() => reconnect.stop())).to.equal('/ip4/192.0.2.1/tcp/1')
  })

  it('lead a punch to at most four public addresses, and never to this machine or a private network', () => {
    const own = ['/ip4/192.0.2.7/tcp/18789', '/ip6/2001:db8::7/tcp/18789'].map((text) => multiaddr(text))
    const refused = [
      '/ip4/192.0.2.7/tcp/5432',
      '/ip6/::ffff:c000:207/tcp/5432',
      '/ip6/2001:db8::7/tcp/5432',
      '/ip4/127.0.0.1/tcp/5432',
      '/ip4/0.0.0.0/tcp/5432',
      '/ip4/10.0.0.1/tcp/5432',
      '/ip4/192.0.2.8/tcp/22',
      '/dns4/example.org/tcp/5432',
    ]
    const allowed = [1, 2, 3, 4, 5].map((at) => `/ip4/192.0.2.8/tcp/2000${at}`)
    const offered = [...broken, ...[...refused, ...allowed].map((text) => multiaddr(text))]
    expect(punchTargets(offered, own).map(String)).to.deep.equal(allowed.slice(0, 4))
  })

  inFull.it('are not dialled again for every new relayed connection', async () => {
    const remotePeer = peerIdFromString(FAKE_PEER)
    const remoteAddr = multiaddr(`/ip4/192.0.2.9/tcp/1/p2p/${FAKE_PEER}/p2p-circuit`)
    let [dials, looks] = [0, 0]
    const libp2p = {
      peerId: remotePeer,
      // The peer has replaced its connection each time that the node looks.
      getConnections: () => [{ id: ++looks, remotePeer, remoteAddr, direct: false, status: 'open' }],
      peerStore: { get: async () => ({ addresses: [{ multiaddr: multiaddr('/ip4/10.0.0.1/tcp/1') }], protocols: [] }) },
      dial: async () => void dials++,
    }
    const stopped = new AbortController()
    new Upgrades(libp2p, undefined, stopped.signal, { burst: 1, ratePerSecond: 0 }).review(remotePeer)
    await until(() => dials === 1)
    const looksOfFirstAttempt = looks
    await until(() => looks > looksOfFirstAttempt + 3).finally(() => stopped.abort())
    expect(dials).to.equal(1)
  })
})
