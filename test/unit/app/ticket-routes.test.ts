import { expect } from 'chai'
import { multiaddr } from '@multiformats/multiaddr'
import { divideByNetwork } from '../../../node/mesh/network/addresses/interfaces.ts'
import { addressAdvice, configuredScope } from '../../../node/mesh/membership/address-advice.ts'
import { chooseRoutes } from '../../../node/mesh/membership/ticket-routes.ts'
import { identity } from '../protocols/admission/fixtures.ts'

const v4 = (host: string) => `/ip4/${host}/tcp/18789`
const v6 = (host: string) => `/ip6/${host}/tcp/18789`
const LOOPBACK = v4('127.0.0.1')
const helper = async (kind, ...addresses) => ({ peerId: (await identity()).id, kind, addresses })

describe('the addresses of a ticket', () => {
  it('are the issuer’s own in a mesh on one machine', async () => {
    const chosen = chooseRoutes([LOOPBACK], 'local', [await helper('redeemer', LOOPBACK)])
    expect(chosen).to.deep.equal({ addresses: [LOOPBACK], scope: 'machine' })
  })

  it('leave out loopback and relays on the LAN, and name members that can redeem', async () => {
    const [relay, member] = [await helper('relay', v4('10.0.0.2')), await helper('redeemer', v4('192.0.2.3'))]
    expect(chooseRoutes([v4('192.0.2.1'), v6('2001:db8::1'), LOOPBACK], 'public', [relay, member])).to.deep.equal({
      addresses: [v4('192.0.2.1'), `${v4('192.0.2.3')}/p2p/${member.peerId}`, v6('2001:db8::1')],
      scope: 'internet',
    })
  })

  it('keep both families, the relay and room for the pass when the issuer has many interfaces', async () => {
    const own = [...Array.from({ length: 12 }, (_, at) => v4(`172.17.${at}.1`)), v6('fd00::1')]
    const relay = await helper('relay', v4('192.0.2.2'), v6('2001:db8::2'), `/dns4/${'a'.repeat(150)}/tcp/1`)
    const neighbours = await Promise.all([1, 2, 3].map((at) => helper('redeemer', v4(`10.0.0.${at}`))))
    const { addresses, scope } = chooseRoutes(own, 'hidden', [...neighbours, relay])
    expect(scope).to.equal('internet')
    expect(addresses).to.have.length(7).and.include(v6('fd00::1'))
    expect(addresses.filter((address) => address.endsWith('/p2p-circuit'))).to.deep.equal(
      [v4('192.0.2.2'), v6('2001:db8::2')].map((address) => `${address}/p2p/${relay.peerId}/p2p-circuit`),
    )
  })

  it('keep one address of each network, and give container bridges only the room that is left', async () => {
    const hosts = [
      ...Array.from({ length: 8 }, (_, at) => [`172.${17 + at}.0.1`, { name: `br-${at}`, isBridge: true }] as const),
      ...Array.from({ length: 8 }, (_, at) => [`2001:db8::${at + 1}`, { name: 'eth0', isBridge: false }] as const),
      ['192.168.1.10', { name: 'eth0', isBridge: false }] as const,
      ['10.8.0.1', { name: 'wg0', isBridge: false }] as const,
    ]
    const all = hosts.map(([host]) => multiaddr((host.includes(':') ? v6 : v4)(host)))
    const { first, spare } = divideByNetwork(all, new Map(hosts))
    expect(first.map(String)).to.deep.equal([v6('2001:db8::1'), v4('192.168.1.10'), v4('10.8.0.1')])
    expect(spare.slice(7).map(String)).to.deep.equal(all.slice(0, 8).map(String))
    const member = await helper('redeemer', v4('192.168.1.11'), v4('10.8.0.2'))
    const { addresses } = chooseRoutes(first.map(String), 'local', [member], spare.map(String))
    expect(addresses.slice(0, 5)).to.include.members([v4('10.8.0.1'), `${v4('10.8.0.2')}/p2p/${member.peerId}`])
  })

  it('do not count as public behind a firewall', () => {
    expect(chooseRoutes([v6('2001:db8::1')], 'hidden', []).scope).to.equal('lan')
    expect(chooseRoutes([], 'hidden', []).scope).to.equal(undefined)
  })

  it('come with advice unless anybody can use them', () => {
    const adviceFor = (listen, announce = []) =>
      addressAdvice(configuredScope({ listen, announce }), { listen, announce }, false)
    expect(adviceFor([LOOPBACK]).remedy).to.include('kairos config set network.listen /ip4/0.0.0.0/tcp/18789')
    expect(adviceFor(['/ip4/10.0.0.1/tcp/4001']).remedy).to.include('network.announce /ip4/PUBLIC_IP/tcp/4001')
    const everywhere = { listen: [v4('0.0.0.0')], announce: [] }
    expect(addressAdvice('machine', everywhere, false).remedy).to.include('connect this machine to a network')
    expect(adviceFor([]).message).to.include('no address')
    expect(adviceFor([v4('10.0.0.1')], ['/dns4/example.org/tcp/18789'])).to.equal(undefined)
  })
})
