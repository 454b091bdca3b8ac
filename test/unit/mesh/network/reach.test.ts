import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { scopeOf } from '../../../../node/mesh/network/addresses/address-scope.ts'
import { DialBack } from '../../../../node/mesh/network/reach/dial-back.ts'
import { OwnAddresses } from '../../../../node/mesh/network/reach/own-addresses.ts'
import { hasPlaceFor, MAX_RESERVATIONS_PER_OTHER_CELL } from '../../../../node/mesh/network/reach/relay-policy.ts'
import { readServices, urlOnHost } from '../../../../node/mesh/network/reach/upnp.ts'
import { reachabilityOf } from '../../../../node/mesh/network/reach/verdict.ts'
import { dialBackLine, readDialBackLine } from '../../../../protocols/reach/index.ts'
import { FAKE_PEER } from '../../../helpers/api/fake-operations.ts'

const CIRCUIT = `/ip4/192.0.2.9/tcp/18789/p2p/${FAKE_PEER}/p2p-circuit`

describe('reachability', () => {
  const far = (outcome) => ({ scope: 'internet', isNeighbour: false, outcome })
  const near = (outcome) => ({ scope: 'internet', isNeighbour: true, outcome })
  const lan = (outcome) => ({ scope: 'lan', isNeighbour: true, outcome })

  for (const [title, own, evidence, expected] of [
    ['a node that does not listen', [], [], 'hidden'],
    ['a node on loopback', ['machine'], [], 'local'],
    ['a server that nobody has dialled yet', ['internet'], [], 'unknown'],
    ['a node that its LAN reaches', ['lan'], [lan('reached')], 'local'],
    ['a node that its LAN cannot reach', ['lan'], [lan('failed')], 'hidden'],
    ['a home whose dial-back is under way', ['lan'], [lan('reached'), far('pending')], 'unknown'],
    ['a home that only its LAN reaches', ['lan'], [lan('reached'), far('failed')], 'hidden'],
    ['a home with a forwarded port', ['lan'], [far('reached')], 'public'],
    ['a home with IPv6 behind a firewall', ['internet'], [near('reached'), far('failed')], 'hidden'],
    ['a server that one member lies about', ['internet'], [far('failed'), far('reached')], 'public'],
  ])
    it(`${title} is ${expected}`, () => expect(reachabilityOf(own, evidence)).to.equal(expected))

  it('tells the scope of an address', () => {
    const scopes = {
      '/ip6/::1/tcp/1': 'machine',
      '/dns4/localhost/tcp/1': 'machine',
      '/ip6/::ffff:7f00:1/tcp/1': 'machine',
      '/ip4/100.64.0.1/tcp/1': 'lan',
      '/ip6/fd00::1/tcp/1': 'lan',
      '/dns4/example.org/tcp/1': 'internet',
      [CIRCUIT]: 'internet',
    }
    for (const [address, scope] of Object.entries(scopes)) expect(scopeOf(multiaddr(address)), address).to.equal(scope)
  })
})

describe('a node’s own addresses', () => {
  function addresses(bound: string[], learnt = {}, announce: string[] = []): string[] {
    const own = new OwnAddresses(announce)
    const transportManager = { getAddrs: () => bound.map((address) => multiaddr(address)) }
    own.attach({ peerId: FAKE_PEER, components: { transportManager } })
    Object.assign(own.learnt, learnt)
    return own.all().map((address) => address.toString().slice(0, -`/p2p/${FAKE_PEER}`.length))
  }
  const [loopback, lan, six] = ['/ip4/127.0.0.1/tcp/1', '/ip4/10.0.0.2/tcp/1', '/ip6/2001:db8::2/tcp/1']
  const circuits = [multiaddr(CIRCUIT)]

  it('stand widest first, and a hidden node names its relay before them', () => {
    expect(addresses([loopback, lan, six], { circuits })).to.deep.equal([six, CIRCUIT, lan, loopback])
    expect(addresses([loopback, lan, six], { circuits, isHidden: true })).to.deep.equal([CIRCUIT, six, lan, loopback])
  })

  it('are replaced by network.announce, except for the circuits', () => {
    const name = '/dns4/example.org/tcp/1'
    expect(addresses([lan], { circuits }, [`${name}/p2p/${FAKE_PEER}`])).to.deep.equal([name, CIRCUIT])
  })

  it('keep room for the circuits on a host with many interfaces', () => {
    const many = Array.from({ length: 40 }, (_, at) => `/ip6/2001:db8::${at + 1}/tcp/1`)
    expect(addresses(many, { circuits })).to.include(CIRCUIT).and.have.length.of.at.most(16)
  })
})

describe('a dial-back', () => {
  const nonce = new Uint8Array(16).fill(7)
  let dialled: string[]
  let service: DialBack

  beforeEach(() => {
    dialled = []
    service = new DialBack(undefined, (host, port) => dialled.push(`${host} ${port}`))
  })

  const ask = (address: string, ports = [18_789], peer = 'a', nowMs = 0) =>
    service.serve({ remoteAddr: multiaddr(address), remotePeer: peer }, { nonce, ports }, nowMs)

  it('goes only to the host that asked, once for each port, and not to the ports of other services', () => {
    expect(ask('/ip4/192.0.2.1/tcp/50000', [18_789, 22, 18_789])).to.deep.equal({ type: 'dialling', host: '192.0.2.1' })
    expect(ask('/ip4/192.0.2.1/tcp/50000', [25]).type).to.equal('declined')
    expect(dialled).to.deep.equal(['192.0.2.1 18789'])
  })

  it('is declined where the address may be that of a relay or a proxy', () => {
    for (const address of [
      `${CIRCUIT}/p2p/${FAKE_PEER}`,
      '/ip4/127.0.0.1/tcp/50000',
      '/ip6/::1/tcp/50000',
      '/ip6/::ffff:7f00:1/tcp/50000',
      '/ip4/192.0.2.1/tcp/50000/ws',
      '/dns4/example.org/tcp/18789',
    ])
      expect(ask(address).type, address).to.equal('declined')
    expect(dialled).to.deep.equal([])
  })

  it('is limited for each peer, for each host and in all', () => {
    const served = (address, peer, nowMs = 0) =>
      Array.from({ length: 200 }, (_, at) => ask(address(at), [18_789], peer(at), nowMs)).filter(({ host }) => host)
        .length
    expect(
      served(
        () => '/ip4/192.0.2.1/tcp/1',
        () => 'a',
      ),
    ).to.equal(4)
    expect(
      served(
        (at) => `/ip6/2001:db8::${at + 1}/tcp/1`,
        (at) => `b${at}`,
      ),
    ).to.equal(16)
    expect(
      served(
        (at) => `/ip4/198.51.100.${at}/tcp/1`,
        (at) => `c${at}`,
      ),
    ).to.equal(64 - 4 - 16)
    expect(
      served(
        () => '/ip4/192.0.2.1/tcp/1',
        () => 'a',
        60_000,
      ),
    ).to.equal(4)
  })

  it('has a line that no handshake is taken for', () => {
    const line = Buffer.from(dialBackLine(nonce, 18_789))
    expect(readDialBackLine(line)).to.deep.equal({ nonce: '07'.repeat(16), port: 18_789 })
    expect(readDialBackLine(Buffer.from('\x13/multistream/1.0.0\n'))).to.equal(undefined)
  })
})

describe('the places of a relay', () => {
  /** A peer id here is `ROLE CELL NUMBER`. */
  const member = (peerId: string) => ({ role: peerId.split(' ')[0], cell: peerId.split(' ')[1] })
  const gives = (relay: string, peerId: string, holders: string[] = [], maxReservations = 128) =>
    hasPlaceFor(
      { membership: { self: member(relay), member }, config: { relay: { maxReservations } } },
      peerId,
      holders.map((holder) => ({ peerId: holder })),
    )

  it('go to everybody at the relay role, and to its cell and other full nodes at a full node', () => {
    const askers = ['full a', 'light a', 'witness a', 'full b', 'light b', 'witness b']
    expect(askers.filter((asker) => gives('relay a', asker))).to.deep.equal(askers)
    expect(askers.filter((asker) => gives('full a', asker))).to.deep.equal(askers.slice(0, 4))
    expect(askers.filter((asker) => gives('witness a', asker) || gives('light a', asker))).to.deep.equal([])
  })

  it('cannot all be taken by other cells', () => {
    const crowd = Array.from({ length: MAX_RESERVATIONS_PER_OTHER_CELL }, (_, at) => `full b ${at}`)
    expect(gives('full a', 'full b new', crowd)).to.equal(false)
    expect(gives('full a', 'full b 0', crowd), 'a renewal').to.equal(true)
    expect(gives('full a', 'full c', crowd)).to.equal(true)
    expect(gives('full a', 'full c', crowd, 2 * crowd.length)).to.equal(false)
    expect(gives('full a', 'light a', crowd, 2 * crowd.length)).to.equal(true)
  })
})

describe('the answers of a UPnP device', () => {
  const location = new URL('http://192.168.1.1:5000/root.xml')
  const service = (type: string, control: string) =>
    `<service><serviceType>urn:schemas-upnp-org:service:${type}</serviceType><controlURL>${control}</controlURL></service>`

  it('lead to the service that maps ports, in both versions of the standard', () => {
    for (const type of ['WANIPConnection:1', 'WANIPConnection:2', 'WANPPPConnection:1']) {
      const [found] = readServices(service('Layer3Forwarding:1', '/l3') + service(type, '/ctl'), location)
      expect(found?.control.href).to.equal('http://192.168.1.1:5000/ctl')
    }
  })

  it('lead to every such service, first at the port and the path of URLBase', () => {
    const services = service('WANPPPConnection:1', 'ppp') + service('WANIPConnection:1', '/ip')
    for (const host of ['192.168.1.1', 'router.test', '192.0.2.1']) {
      const found = readServices(`<URLBase>http://${host}:81/igd/</URLBase>${services}`, location)
      expect(found.map(({ control }) => control.href)).to.eql(
        ['81/igd/ppp', '81/ip', '5000/ppp', '5000/ip'].map((rest) => `http://192.168.1.1:${rest}`),
      )
    }
  })

  it('cannot send the node to any host but the device itself', () => {
    for (const url of ['http://192.0.2.1/', 'http://192.168.1.2/', 'http://example.org/', 'file:///etc/passwd', ''])
      expect(urlOnHost(url, '192.168.1.1'), url).to.equal(undefined)
    expect(urlOnHost('http://192.0.2.1/', '192.0.2.1')).to.equal(undefined)
    expect(readServices(service('WANIPConnection:1', '//192.0.2.1/ctl'), location)).to.eql([])
  })
})
