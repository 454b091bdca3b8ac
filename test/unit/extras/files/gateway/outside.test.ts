import { PassThrough } from 'node:stream'
import { expect } from 'chai'
import { DagFetch } from '../../../../../node/extras/files/ipfs/dag-fetch.ts'
import { Sources } from '../../../../../node/extras/files/ipfs/sources.ts'
import { block, carOf, directory, startSource } from '../../../../helpers/content/gateway.ts'
import { inFull } from '../../../../helpers/in-full.ts'

describe('a fetch from outside', () => {
  let source, root, one, two, stored
  const refuse = () => Promise.reject(new Error('the test allows no connection'))

  async function attempt(config, { transport = { resolve: refuse, dial: refuse }, stallMs = 30_000 } = {}) {
    const sources = new Sources({ gateways: [], routers: [], ...config }, { transport, stallMs })
    const blocks = {
      get: async (cid) => stored.get(`${cid}`),
      put: async (cid, bytes) => void stored.set(`${cid}`, bytes),
    }
    const { signal } = new AbortController()
    const fetch = new DagFetch({ root: root.cid, isDirect: false, maxBytes: 1e6, sources, blocks, signal })
    const lacking = await fetch.run().finally(() => sources.close())
    return { lacking: lacking.map(String), tallies: fetch.tallies }
  }

  beforeEach(async () => {
    source = await startSource()
    ;[one, two] = [await block('one'), await block('two')]
    root = await directory({ one, two })
    stored = new Map()
  })
  afterEach(() => source.close())

  it('stores no block that fails its hash or that nothing links to', async () => {
    source.answers.set(`${root.cid} car`, carOf([root, await block('unasked')]))
    source.answers.set(`${one.cid} raw`, 'a lie')
    source.answers.set(`${two.cid} raw`, 'a lie')
    const { lacking, tallies } = await attempt({ gateways: [source.url] })
    expect([...stored.keys()]).to.deep.equal([`${root.cid}`])
    expect(lacking).to.have.length(2)
    expect(tallies[0].source).to.equal(source.name)
    expect(tallies[0].error).to.include('do not match the hash')
  })

  it('names a source that stalls', async () => {
    source.answers.set(`${root.cid} car`, (outgoing) => outgoing.write(carOf([root]).subarray(0, -1)))
    const { tallies } = await attempt({ gateways: [source.url] }, { stallMs: 50 })
    expect(tallies).to.deep.equal([{ source: source.name, blocks: 0, bytes: 0, error: 'it sent no block for 0.05 s' }])
  })

  it('resumes with the blocks that are still missing', async () => {
    source.offer(root, one)
    expect((await attempt({ gateways: [source.url] })).lacking).to.deep.equal([`${two.cid}`])
    source.offer(root, one, two)
    source.asked.length = 0
    expect((await attempt({ gateways: [source.url] })).lacking).to.deep.equal([])
    expect(source.asked).to.deep.equal([`${two.cid} raw`])
  })

  it('follows no redirect', async () => {
    const moved = (outgoing) => outgoing.writeHead(302, { location: `${source.url}/moved` }).end()
    source.answers.set(`${root.cid} car`, moved).set(`${root.cid} raw`, moved)
    expect((await attempt({ gateways: [source.url] })).tallies[0].error).to.include('redirects are not followed')
    expect(source.asked).not.to.include('/moved')
  })

  // The resolver and the dialler are mocks, so none of these addresses is ever contacted.
  describe('through a router', () => {
    const PUBLIC = '100.128.0.1'
    async function offered(addresses, { resolved = [PUBLIC], connectedTo = undefined } = {}) {
      const Providers = addresses.map((address) => ({ Addrs: [address] }))
      source.answers.set(`/routing/v1/providers/${root.cid}`, JSON.stringify({ Providers }))
      const dialled = []
      const sockets = []
      const dial = async (address, port) => {
        dialled.push(`${address} ${port}`)
        if (connectedTo === undefined) return refuse()
        sockets.push(Object.assign(new PassThrough(), { remoteAddress: connectedTo }))
        return sockets.at(-1)
      }
      const { tallies } = await attempt(
        { routers: [source.url] },
        { transport: { resolve: async () => resolved, dial } },
      )
      return { dialled: [...new Set(dialled)], sockets, error: tallies[0].error }
    }

    inFull.it('dials no private, loopback or link-local address, however it is written or resolved', async () => {
      const v4 = [
        '127.0.0.1',
        '10.1.2.3',
        '172.16.0.1',
        '192.168.1.1',
        '169.254.1.1',
        '100.64.0.1',
        '0.0.0.0',
        '224.0.0.1',
      ]
      const v6 = ['::1', '::', 'fe80::1', 'fd00::1', '::ffff:127.0.0.1', '64:ff9b::a00:1', '2002:7f00:1::1']
      const cases = [
        ...[...v4, '2130706433', '0x7f.1'].map((host) => [`/dns4/${host}/tcp/443/https`]),
        ...v6.map((host) => [`/ip6/${host}/tcp/443/tls/http`]),
        ...[...v4, ...v6].map((host) => ['/dns/provider.example/tcp/443/https', { resolved: [PUBLIC, host] }]),
      ]
      for (const [address, mock] of cases) {
        const { dialled, error } = await offered([address], mock)
        expect(dialled, address).to.deep.equal([])
        expect(error, address).to.include('not a public address')
      }
    })

    it('sends nothing over a connection that has arrived at a private address', async () => {
      const { sockets, error } = await offered(['/dns/provider.example/tcp/443/https'], { connectedTo: '10.0.0.1' })
      expect(sockets.map(({ destroyed, readableLength }) => [destroyed, readableLength])).to.deep.include([true, 0])
      expect(error).to.include('10.0.0.1 is not a public address')
    })

    it('dials the checked address of at most five providers, and only for HTTPS', async () => {
      const secure = [1, 2, 3, 4, 5, 6].map((port) => `/dns/provider.example/tcp/${port}/tls/http`)
      const { dialled } = await offered(['/dns/provider.example/tcp/80/http', ...secure])
      expect(dialled).to.deep.equal([1, 2, 3, 4, 5].map((port) => `${PUBLIC} ${port}`))
    })
  })
})
