import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { connect } from 'node:net'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { expect } from 'chai'
import { DagFetch } from '../../node/extras/files/ipfs/dag-fetch.ts'
import { Sources } from '../../node/extras/files/ipfs/sources.ts'
import { block, carOf, directory, startSource } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'

/** The dialler is a mock that leads to loopback, so this address is never contacted. */
const PUBLIC = '100.128.0.1'

describe('a provider that a router names (short)', () => {
  const trusted = getCACertificates()
  let stage, router, provider, root, file

  async function fetchFrom(host) {
    const Providers = [{ Addrs: [`/dns/${host}/tcp/443/tls/http`] }]
    router.answers.set(`/routing/v1/providers/${root.cid}`, JSON.stringify({ Providers }))
    const dial = async () => {
      const socket = connect(provider.address().port, '127.0.0.1')
      await once(socket, 'connect')
      return Object.defineProperty(socket, 'remoteAddress', { value: PUBLIC })
    }
    const transport = { resolve: async () => [PUBLIC], dial }
    const sources = new Sources({ gateways: [], routers: [router.url] }, { transport })
    const stored = []
    const blocks = { get: async () => undefined, put: async (cid) => void stored.push(String(cid)) }
    const { signal } = new AbortController()
    const fetch = new DagFetch({ root: root.cid, isDirect: false, maxBytes: 1e6, sources, blocks, signal })
    await fetch.run().finally(() => sources.close())
    return { stored, ...fetch.tallies[0] }
  }

  before(async () => {
    ;[stage, router, file] = [await Stage.open(), await startSource(), await block('from a provider')]
    root = await directory({ file })
    const [cert, key] = [stage.path('cert.pem'), stage.path('key.pem')]
    const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=provider -addext subjectAltName=DNS:provider.example'
    execFileSync('openssl', [...request.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' })
    setDefaultCACertificates([readFileSync(cert, 'utf8')])
    // The archive lacks the file, so that the file is asked for by itself.
    provider = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, ({ url }, outgoing) =>
      outgoing.end(url.includes('format=car') ? carOf([root]) : file.bytes),
    )
    await once(provider.listen(0, '127.0.0.1'), 'listening')
  })
  after(async () => {
    setDefaultCACertificates(trusted)
    provider?.close().closeAllConnections()
    router.close()
    await stage.close()
  })

  it('supplies the content over TLS', async () => {
    const stored = [String(root.cid), String(file.cid)]
    expect(await fetchFrom('provider.example')).to.deep.include({ source: 'provider.example', stored, error: null })
  })

  it('is refused if its certificate is for another name', async () => {
    const { stored, error } = await fetchFrom('other.example')
    expect(stored).to.deep.equal([])
    expect(error).to.include('does not match')
  })
})
