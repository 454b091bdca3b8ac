import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { ask, cidsInCar, startGateway, writeTree } from '../helpers/content/gateway.ts'
import { startKubo } from '../helpers/content/kubo-daemon.ts'
import { Stage } from '../helpers/processes.ts'

const FILES = {
  'index.html': '<h1>home</h1>',
  'large.bin': randomBytes(700_000),
  'same.bin': Buffer.alloc(600_000),
  'docs/ü +.txt': 'odd name',
  _redirects: '/old/:name /docs/:name 302\n/app/* /index.html 200\n/gone /index.html 410\n',
  ...Object.fromEntries(Array.from({ length: 60 }, (_, at) => [`many/file-${at}.txt`, `file ${at}`])),
}
const HEADERS = ['content-type', 'content-range', 'content-disposition', 'x-ipfs-roots', 'cache-control', 'etag']

describe('the gateway and Kubo', () => {
  let stage, kubo, fetcher, port, site
  const did = async (...args) => (await stage.did('one', args)).trim()

  before(async () => {
    stage = await Stage.open()
    kubo = await startKubo(stage.path('kubo'))
    ;({ port } = await startGateway(stage, 'one', { KAIROS_IPFS_GATEWAYS: kubo.url }))
    site = await kubo.ipfs('add', '-rQ', '--max-directory-links=20', await writeTree(stage.path('site'), FILES))
    await did('pin', 'add', site, '--outside', '--public', '--wait', '--wait-timeout', '30s')
  })
  after(() => Promise.all([kubo?.stop(), fetcher?.stop()]).then(() => stage.close()))

  it('pins what Kubo has, and follows its IPNS name', async () => {
    expect(await did('cat', `${site}/many/file-7.txt`)).to.equal('file 7')
    const name = await kubo.ipfs('name', 'publish', '-Q', '--allow-offline', `/ipfs/${site}/docs`)
    await did('name', 'import', `/ipns/${name}`, 'theirs', '--outside')
    expect(await did('cat', '@theirs/ü +.txt')).to.equal('odd name')
  })

  it('sends the same blocks in the same order as Kubo', async () => {
    for (const path of ['', '/many', '/many/file-7.txt', '/large.bin', '/same.bin'])
      for (const query of [
        'dag-scope=all',
        'dag-scope=entity',
        'dag-scope=block',
        'car-dups=y',
        'dag-scope=entity&entity-bytes=262144:262145',
        'dag-scope=entity&entity-bytes=-5:*',
      ]) {
        if (query.includes('bytes') && !path.endsWith('.bin')) continue
        const [ours, theirs] = await Promise.all(
          [port, kubo.port].map((at) => ask(at, `/ipfs/${site}${path}?format=car&${query}`)),
        )
        expect(await cidsInCar(ours.body), `${path}?${query}`).to.deep.equal(await cidsInCar(theirs.body))
      }
  })

  it('answers requests for files, blocks and redirects as Kubo does', async () => {
    const host = `${await kubo.ipfs('cid', 'base32', site)}.ipfs.localhost`
    for (const [path, headers] of [
      [`/ipfs/${site}/many/file-59.txt`],
      [`/ipfs/${site}/docs/%C3%BC%20+.txt?filename=%C3%A4.txt&download=true`],
      [`/ipfs/${site}/large.bin`, { range: 'bytes=262000-263000' }],
      [`/ipfs/${site}/many`, { accept: 'application/vnd.ipld.raw' }],
    ]) {
      const [ours, theirs] = await Promise.all([port, kubo.port].map((at) => ask(at, path, headers)))
      expect([ours.status, ours.body], path).to.deep.equal([theirs.status, theirs.body])
      for (const name of HEADERS) expect(ours.headers[name], `${name} of ${path}`).to.equal(theirs.headers[name])
    }
    for (const path of ['/old/a?x=1', '/app/a/b', '/gone', '/nothing', '/docs', '/many/none']) {
      const [ours, theirs] = await Promise.all([port, kubo.port].map((at) => ask(at, path, { host })))
      expect([ours.status, ours.headers.location], path).to.deep.equal([theirs.status, theirs.headers.location])
    }
  })

  it('lets Kubo pin public content through routing v1, without a libp2p connection', async () => {
    const [cert, key] = [stage.path('cert.pem'), stage.path('key.pem')]
    const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1'
    execFileSync('openssl', [...request.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' })
    const secure = await startGateway(stage, 'tls', { KAIROS_GATEWAY_TLS_CERT: cert, KAIROS_GATEWAY_TLS_KEY: key })
    const cid = (await stage.did('tls', ['add', '-rQ', stage.path('site'), '--pin', '--public'])).trim()
    fetcher = await startKubo(stage.path('fetcher'), {
      router: `https://127.0.0.1:${secure.port}`,
      env: { SSL_CERT_FILE: cert },
    })
    await fetcher.ipfs('pin', 'add', '--timeout=20s', cid)
    expect(await fetcher.ipfs('cat', `${cid}/index.html`)).to.equal('<h1>home</h1>')
    expect(await fetcher.ipfs('swarm', 'peers')).to.equal('')
  })
})
