import { setImmediate as turn } from 'node:timers/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { base36 } from 'multiformats/bases/base36'
import { PublicIndex } from '../../../../../node/extras/files/gateway/public-index.ts'
import { AddressRules } from '../../../../../node/extras/files/public-peer/addresses.ts'
import { Announcer } from '../../../../../node/extras/files/public-peer/announcer.ts'
import { subjectsOf } from '../../../../../node/extras/files/public-peer/subjects.ts'
import { block } from '../../../../helpers/content/gateway.ts'

const HOUR_MS = 3_600_000
const newKey = async () => (await generateKeyPair('Ed25519')).publicKey

describe('the announcements of the public peer', () => {
  let now, sent, index, announcer, dht, names, records
  const publish = (...cids) => index.update(cids.map((cid) => ({ cid: `${cid}`, mode: 'recursive', withheld: [] })))
  const newCid = async (text) => String((await block(text)).cid)
  async function sentAfter(ms) {
    now += ms
    const lookup = { all: () => names, record: async (address) => records.get(address) }
    announcer.update(subjectsOf({ published: { index: () => index }, names: lookup, dht, now: () => now }), true)
    await turn()
    return sent.splice(0)
  }

  beforeEach(() => {
    ;[now, sent, names, records] = [0, [], [], new Map()]
    index = new PublicIndex(() => undefined)
    announcer = new Announcer(() => now)
    dht = { put: async (_, bytes) => sent.push(bytes) }
  })

  /** Gives the content a name, whose record consists of the CID. */
  async function addName(cid) {
    const address = (await newKey()).toCID().toString(base36)
    names.push({ address, cid, sequence: 1n })
    records.set(address, { bytes: cid, value: `/ipfs/${cid}`, sequence: 1n, expires: Infinity })
    return `/ipns/${address}`
  }

  it('reports a failure, and tries again after a growing pause', async () => {
    const cid = await newCid('root')
    publish(cid)
    const name = await addName(cid)
    dht.put = async () => Promise.reject(new Error(`failure ${sent.push('tried')}`))
    const attempts = [await sentAfter(0), await sentAfter(2000), await sentAfter(2000), await sentAfter(2000)]
    expect(attempts.map(({ length }) => length)).to.deep.equal([1, 1, 0, 1])
    expect(announcer.stateOf(name)).to.deep.equal({ peers: 0, problem: 'failure 1' })
    dht.put = async () => 20
    await sentAfter(HOUR_MS)
    expect(announcer.stateOf(name)).to.deep.equal({ peers: 20, problem: null })
  })

  it('sends eight records at once, and none for a root that was withdrawn while it waited', async () => {
    const cids = await Promise.all(Array.from({ length: 20 }, (_, at) => newCid(`root ${at}`)))
    const slow = Promise.withResolvers()
    for (const cid of cids) await addName(cid)
    dht.put = (_, cid) => (sent.push(`${cid}`), slow.promise)
    publish(...cids)
    expect(await sentAfter(0)).to.deep.equal(cids.slice(0, 8))
    publish(...cids.slice(0, 10))
    slow.resolve(1)
    await turn()
    expect(sent).to.deep.equal(cids.slice(8, 10))
  })

  it('sends the record of a name only if it is current and names public content', async () => {
    const [open, secret] = [await newCid('public'), await newCid('private')]
    publish(open)
    await sentAfter(0)
    for (const [bytes, cid, value, sequence] of [
      ['current', open, `/ipfs/${open}`, 5n],
      ['older', open, `/ipfs/${open}`, 4n],
      ['private', secret, `/ipfs/${secret}`, 5n],
      ['below a private root', open, `/ipfs/${secret}/open`, 5n],
      ['newer and private', open, `/ipfs/${secret}`, 6n],
    ]) {
      const address = (await newKey()).toCID().toString(base36)
      names.push({ address, cid, sequence: 5n })
      records.set(address, { bytes, value, sequence, expires: HOUR_MS })
    }
    expect([await sentAfter(0), await sentAfter(HOUR_MS / 2)]).to.deep.equal([['current'], ['current']])
  })

  it('takes no reserved range for public, and takes the addresses beside those ranges', () => {
    const parse = (hosts) =>
      hosts.split(/\s+/).map((host) => multiaddr(`/ip${host.includes(':') ? 6 : 4}/${host}/tcp/4001`))
    const reserved =
      parse(`0.1.2.3 10.255.255.255 100.64.0.0 100.127.255.255 127.1.2.3 169.254.0.1 172.31.255.255 192.0.0.170
      192.0.2.255 192.88.99.2 192.168.0.1 198.18.0.0 198.19.255.255 198.51.100.1 203.0.113.1 224.0.0.1 239.255.255.255 240.0.0.1
      255.255.255.255 :: ::1 ::a00:1 ::ffff:c612:1 64:ff9b::a00:1 64:ff9b:1::1 100::1 100:0:0:1::1 2001::1 2001:2::1 2001:10::1
      2001:db8::1 2002:a00:1::1 3fff:fff::1 4000::1 5f00::1 fc00::1 fe80::1 fec0::1 ff02::1`)
    const open = parse(`100.63.255.255 100.128.0.0 172.32.0.0 192.0.1.0 192.0.3.0 198.17.255.255 198.20.0.0 203.0.114.0
      223.255.255.255 2001:200:: 2001:db9:: 2003::`)
    const rules = new AddressRules([multiaddr('/dnsaddr/bootstrap.test')])
    for (const rule of ['mayDial', 'isInScope'])
      expect([...reserved, ...open].filter((one) => rules[rule](one)).join()).to.equal(open.join())
    const hosts = parse('10.0.0.1 203.0.113.1 192.0.3.0')
    expect(hosts.map((one) => rules.mayAnnounce(one))).to.deep.equal([true, false, true])
    const laboratory = new AddressRules(parse('198.51.100.1'))
    expect(hosts.map((one) => laboratory.mayDial(one))).to.deep.equal([false, true, true])
  })

  it('dials no private address and no stranger’s host name if its DHT is on the internet', async () => {
    const [known, stranger] = [await newKey(), await newKey()]
    const allowed = (bootstrap, hosts, peer) => {
      const rules = new AddressRules([multiaddr(`${bootstrap}/p2p/${known}`)])
      return hosts.filter((host) => rules.mayDial(multiaddr(`${host}/tcp/4001/p2p/${peer}`)))
    }
    const [open, lan, named] = ['/ip4/192.0.3.1', '/ip4/10.0.0.1', '/dns4/peer.test']
    const hosts = [open, lan, named, '/ip4/127.0.0.1', '/ip4/0.0.0.0', '/ip6/::', '/ip6/::ffff:7f00:1', '/ip6/fe80::1']
    expect(allowed('/dnsaddr/bootstrap.test', hosts, stranger)).to.deep.equal([open])
    // A stranger can put the id of a bootstrap peer behind any name.
    const own = ['/dns4/bootstrap.test', '/dns/sv15.Bootstrap.test']
    const more = [...hosts, ...own, '/dns4/evilbootstrap.test']
    expect(allowed('/dnsaddr/bootstrap.test', more, known)).to.deep.equal([open, ...own])
    expect(allowed('/ip4/10.0.0.2/tcp/4001', hosts, stranger)).to.deep.equal([open, lan, '/ip6/fe80::1'])
  })
})
