import { expect } from 'chai'
import { section as ipfsSection } from '../../../../../node/extras/files/ipfs/config.ts'
import { DnsLinks } from '../../../../../node/extras/files/ipfs/dnslink.ts'
import { Access } from '../../../../../node/extras/files/gateway/access.ts'
import { GatewayApp } from '../../../../../node/extras/files/gateway/app.ts'
import { section } from '../../../../../node/extras/files/gateway/config.ts'
import { PublicIndex } from '../../../../../node/extras/files/gateway/public-index.ts'
import { GatewayServer } from '../../../../../node/extras/files/gateway/server.ts'
import { startDnsServer } from '../../../../helpers/content/dns-server.ts'
import { ask, block, directory } from '../../../../helpers/content/gateway.ts'
import { inFull } from '../../../../helpers/in-full.ts'

describe('DNSLink on a gateway that serves everything', () => {
  let dns, links, index, server, plain, root, secret
  const get = (host, path = '/', to = server) => ask(to.port, path, { host })

  before(async () => {
    const page = await block('page')
    const docs = await directory({ page })
    ;[root, secret] = [await directory({ docs }), await block('private')]
    dns = await startDnsServer(
      new Map([
        ['my-site.ipfs.test', ['v=spf1', 'dnslink=/ipfs/nonsense', `dnslink=/ipfs/${root.cid}`]],
        ['alias.test', ['dnslink=/ipns/My-Site.ipfs.test/docs']],
        ['loop.test', ['dnslink=/ipns/loop.test']],
        ['thief.test', [`dnslink=/ipfs/${secret.cid}`]],
        ['www.api.test', [`dnslink=/ipfs/${root.cid}`]],
        ['broken.test', null],
      ]),
    )
    const stored = async (cid) => [root, docs, page, secret].find((one) => one.cid.equals(cid))?.bytes
    index = new PublicIndex(() => stored)
    index.update([{ cid: `${root.cid}`, mode: 'recursive', withheld: [] }])
    links = new DnsLinks([dns.address])
    const config = section.parse({ serve: 'all' })
    const access = new Access({ content: { stored, fetching: () => stored }, index: () => index, servesAll: true })
    ;[server, plain] = [{ links, apiHosts: ['node.api.test'] }, undefined].map(
      (given) =>
        new GatewayServer({
          ...config,
          port: 0,
          app: new GatewayApp(config, access, () => {}, given),
          onAnswered() {},
        }),
    )
    await Promise.all([server.start(), plain.start()])
  })
  after(async () => {
    await Promise.all([server.stop(), plain.stop(), index.stop()])
    dns.close()
  })

  it('serves a domain as a host, as a path and as a subdomain, with one lookup', async () => {
    for (const [host, path] of [
      ['My-Site.ipfs.test:8080', '/docs/page'],
      ['127.0.0.1', '/ipns/my-site.ipfs.test/docs/page'],
      ['my-site.ipfs.test.:8080', '/docs/page'],
      ['127.0.0.1', '/ipns/my-site.ipfs.test./docs/page'],
      ['my--site-ipfs-test.ipns.localhost', '/docs/page'],
      ['my-site.ipfs.test.ipns.localhost', '/docs/page'],
    ]) {
      const { text, headers } = await get(host, path)
      expect([text, headers['cache-control']], host).to.deep.equal(['page', 'public, max-age=60'])
    }
    expect(dns.asked).to.deep.equal(['_dnslink.my-site.ipfs.test'])
    const { headers } = await get('localhost', '/ipns/my-site.ipfs.test/docs')
    expect(headers.location).to.equal('http://my--site-ipfs-test.ipns.localhost/docs')
  })

  it('follows a record to another domain, and keeps its path', async () => {
    expect((await get('alias.test', '/page')).text).to.equal('page')
    expect((await get('alias.test')).text).to.include('<a href="/page">')
  })

  it('reads a record with a trailing dot, and one in the older form', async () => {
    dns.texts.set('dot.test', ['dnslink=/ipns/old.test./docs']).set('old.test', ['dnslink=a', `dnslink=${root.cid}`])
    expect((await get('dot.test', '/page')).text).to.equal('page')
  })

  it('never lets a domain lead to private content', async () => {
    expect((await get('127.0.0.1', `/ipfs/${secret.cid}`)).text).to.equal('private')
    for (const [host, path] of [
      ['thief.test', '/'],
      ['127.0.0.1', '/ipns/thief.test'],
      ['my-site.ipfs.test', `/ipfs/${secret.cid}`],
    ])
      expect((await get(host, path)).status, host + path).to.equal(404)
    const forwarded = { host: 'thief.test', 'x-forwarded-host': '127.0.0.1' }
    expect((await ask(server.port, `/ipfs/${secret.cid}`, forwarded)).status).to.equal(404)
  })

  it('refuses a host without a record, and one that could set cookies for the API', async () => {
    for (const host of ['nothing.test', 'www.api.test', 'www.api.test.', 'www.api.test..'])
      expect((await get(host)).status, host).to.equal(421)
    expect((await get('127.0.0.1', '/ipns/nothing.test')).status).to.equal(404)
  })

  it('answers 502 for a loop and for a resolver that fails', async () => {
    for (const host of ['loop.test', 'broken.test']) expect((await get(host)).status, host).to.equal(502)
  })

  it('resolves nothing without a resolver, and names the key', async () => {
    expect((await get('my-site.ipfs.test', '/', plain)).status).to.equal(421)
    expect((await get('127.0.0.1', '/ipns/my-site.ipfs.test', plain)).text).to.include('ipfs.resolvers')
  })

  inFull.it('limits the lookups that are under way, and the domains that it remembers', async () => {
    const lookUp = (from, length) =>
      Promise.allSettled(Array.from({ length }, (_, at) => links.resolve(`host-${from + at}.test`)))
    expect((await lookUp(0, 70)).filter(({ status }) => status === 'rejected')).to.have.length(6)
    for (let from = 100; from < 1124; from += 64) await lookUp(from, 64)
    await links.resolve('my-site.ipfs.test')
    expect(dns.asked.at(-1)).to.equal('_dnslink.my-site.ipfs.test')
  })

  it('ignores a record that is too long to keep', async () => {
    const record = (parts) => [[`dnslink=/ipfs/${root.cid}`, ...Array(parts).fill('/a'.repeat(100))]]
    dns.texts.set('short.test', record(1)).set('long.test', record(5))
    expect((await links.resolve('short.test')).segments).to.have.length(100)
    expect(await links.resolve('long.test')).to.equal(undefined)
  })

  it('accepts only resolvers that Node can use', () => {
    const isAccepted = (one) => ipfsSection.safeParse({ resolvers: [one] }).success
    expect(['system', '::1', '[::1]:53', '127.0.0.1:5353'].filter(isAccepted)).to.have.length(4)
    expect(['dns.test', '127.0.0.1:0', '127.0.0.1:70000', '[127.0.0.1]:53'].filter(isAccepted)).to.deep.equal([])
  })
})
