import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { connect as connectHttp2 } from 'node:http2'
import { connect } from 'node:tls'
import { expect } from 'chai'
import { WebSocket } from 'ws'
import { writeTree } from '../../../helpers/content/gateway.ts'
import { askHttps, selfMadeHttps, writeCertificate } from '../../../helpers/network/https.ts'
import { freePort } from '../../../helpers/ports.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'
import { until } from '../../../helpers/until.ts'

const HOSTS = ['admin.test', 'sites.example', '*.ipfs.sites.example', '*.ipns.sites.example', '*.fn.sites.example']

async function serialAt(port: number): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false })
  await once(socket, 'secureConnect')
  const { serialNumber } = socket.getPeerCertificate()
  socket.destroy()
  return serialNumber
}

async function greet(url: string, ca: string): Promise<WebSocket> {
  const socket = new WebSocket(url, { ca })
  await once(socket, 'open')
  socket.send(Buffer.from('\x13/multistream/1.0.0\n'))
  let heard = ''
  socket.on('message', (data) => (heard += data))
  await until(() => heard.includes('/multistream/1.0.0'))
  return socket
}

// test/internet/https.test.ts gets certificates from an authority.
describe('HTTPS with the operator’s files', function () {
  this.timeout(180_000)
  let stage: Stage, site, ports, cid: string
  const findings = async (node: string) => JSON.parse((await stage.kairos(node, ['doctor', '--json'])).stdout).findings

  before(async () => {
    stage = await Stage.open()
    site = await selfMadeHttps(stage.path('tls'), '127.0.0.1', undefined, HOSTS)
    ports = { api: await freePort(), gateway: await freePort(), mesh: await freePort(), own: site.port }
    await stage.did('a', ['init', '--name', 'a', '--profile', 'test'])
    await stage.run('a', {
      ...site.env,
      KAIROS_HTTPS_API_HOST: 'admin.test',
      KAIROS_API_ALLOW_HOSTS: 'admin.test',
      KAIROS_GATEWAY_HTTPS: 'true',
      KAIROS_GATEWAY_DOMAIN: 'sites.example',
      KAIROS_GATEWAY_PORT: String(ports.gateway),
      KAIROS_GATEWAY_TLS_CERT: site.certFile,
      KAIROS_GATEWAY_TLS_KEY: site.keyFile,
      KAIROS_NETWORK_LISTEN: `/ip4/127.0.0.1/tcp/0,/ip4/127.0.0.1/tcp/${ports.mesh}/tls/ws`,
    })
    await eventually('the cell has a leader', async () => (await stage.kairos('a', ['pin', 'ls'])).code === 0)
    const folder = await writeTree(stage.path('site'), { 'index.html': '<p>published' })
    cid = (await stage.did('a', ['add', '-r', '-Q', '--pin', '--public', folder])).trim()
  })
  after(() => stage.close())

  it('serves sites and the API under their own names', async () => {
    const { host, origin } = new URL(await stage.did('a', ['gateway', 'url', cid]))
    expect(origin).to.equal(`https://${cid}.ipfs.sites.example:${site.port}`)
    expect(await askHttps(site, '/', { host })).to.include({ text: '<p>published' })
    expect(await askHttps(site, '/api/v1/status', { host: 'admin.test' })).to.include({ status: 401 })
  })

  it('serves neither of them on its own origin', async () => {
    const forwarded = { 'x-forwarded-host': `${cid}.ipfs.sites.example` }
    for (const path of ['/api/v1/status', '/metrics', `/ipfs/${cid}/`, '/index.html']) {
      const { status, headers } = await askHttps(site, path, forwarded)
      expect(status, path).to.equal(404)
      expect(headers['content-security-policy']).to.include('sandbox')
    }
    expect(await askHttps(site, '/', {}, 'POST')).to.include({ status: 405 })
    expect(await askHttps(site, `https://sites.example/ipfs/${cid}/`)).to.include({ status: 421 })

    // A browser may reuse the connection of a site for every host that the certificate names.
    const session = connectHttp2(site.origin, { ca: site.ca, servername: 'sites.example' })
    const [headers] = await once(
      session.request({ ':path': `/ipfs/${cid}/`, ':authority': new URL(site.origin).host }),
      'response',
    )
    session.destroy()
    expect(headers[':status']).to.equal(421)
  })

  it('sends a large file of the page in parts, and has no file with an overlong name', async () => {
    const { headers, body } = await askHttps(site, '/page/light.js')
    expect(headers['transfer-encoding']).to.equal('chunked')
    expect(body.equals(await readFile(new URL('../../../../dist/phone/light.js', import.meta.url)))).to.equal(true)
    expect(await askHttps(site, `/page/${'a'.repeat(300)}.js`)).to.include({ status: 404 })
  })

  it('speaks the protocol of the mesh on its own origin and on a listen address with TLS', async () => {
    expect(await stage.did('a', ['id', '--json'])).to.include(`/tcp/${ports.mesh}/tls/ws`)
    for (const port of [ports.own, ports.mesh]) (await greet(`wss://127.0.0.1:${port}`, site.ca)).terminate()
  })

  it('tells a member its origin, and no member lists an address with TLS that has no certificate', async () => {
    const ticket = (await stage.did('a', ['invite', '-q'])).trim()
    await stage.did('b', ['join', ticket, '--name', 'b', '--profile', 'test'])
    const b = await stage.run('b', { KAIROS_NETWORK_LISTEN: '/ip4/127.0.0.1/tcp/0,/ip4/127.0.0.1/tcp/0/tls/ws' })
    const address = `/ip4/127.0.0.1/tcp/${site.port}/tls/ws/p2p/`
    await eventually('a answers', async () =>
      (await stage.kairos('b', ['query', 'https', '--all'])).stdout.includes(address),
    )
    expect((await stage.json('b', ['id'])).addresses.filter((one) => !one.includes('circuit')).join()).not.to.include(
      '/tls/',
    )
    expect((await findings('b')).find(({ check }) => check === 'https').message).to.match(/tls\/ws cannot speak TLS/)
    await b.stop()
  })

  it('takes replaced files on every port, keeps the old pair while the new one is broken, and warns of the end', async () => {
    const api = await writeCertificate(stage.path('api'), ['127.0.0.1'])
    await stage.did('c', ['init', '--name', 'c', '--profile', 'test'])
    await stage.did('d', ['init', '--name', 'd', '--profile', 'test'])
    const broken = await selfMadeHttps(stage.path('broken'))
    await stage.run('c', {
      KAIROS_API_PORT: String(ports.api),
      KAIROS_API_TLS_CERT: api.certFile,
      KAIROS_API_TLS_KEY: api.keyFile,
    })
    await stage.run('d', broken.env)

    await writeFile(broken.keyFile, 'half a fi')
    const forApi = await writeCertificate(stage.path('api'), ['127.0.0.1'])
    const { serialNumber } = await writeCertificate(stage.path('tls'), ['127.0.0.1'], 3_600_000)
    for (const port of [ports.own, ports.gateway, ports.mesh])
      await eventually(`port ${port} has it`, async () => (await serialAt(port)) === serialNumber)
    await eventually('the API has it', async () => (await serialAt(ports.api)) === forApi.serialNumber)

    await eventually('d has looked', async () =>
      (await stage.did('d', ['https', 'status'])).includes('not in the PEM format'),
    )
    expect(await serialAt(broken.port)).to.equal(broken.serialNumber)
    // The command may join an examination that began before the files were replaced.
    await eventually('both alerts are raised', async () => {
      const told = await stage.did('a', ['alerts', '--json'])
      return /certificate https.tls: it expires in/.test(told) && /browsers refuse admin.test, sites.example/.test(told)
    })
  })

  it('refuses to start with settings that do not fit together, and says which', async () => {
    await stage.did('e', ['init', '--name', 'e', '--profile', 'test'])
    const { env, caFile } = await selfMadeHttps(stage.path('e-tls'), 'home.example')
    const { KAIROS_HTTPS_URL } = env
    for (const [given, says] of [
      [{ KAIROS_HTTPS_URL }, /needs a certificate/],
      [{ KAIROS_HTTPS_URL, KAIROS_HTTPS_ACME_DIRECTORY: `http://127.0.0.1:${await freePort()}/` }, /terms of service/],
      [{ ...env, KAIROS_HTTPS_TLS_CERT: caFile }, /the key does not belong/],
      [{ ...env, KAIROS_HTTPS_PORT: String(site.port) }, /in use by another program/],
      [{ ...env, KAIROS_HTTPS_API_HOST: 'home.example' }, /a name of its own/],
      [{ ...env, KAIROS_GATEWAY_HTTPS: 'true', KAIROS_GATEWAY_DOMAIN: 'home.example' }, /cannot share the host/],
    ])
      expect((await stage.refusal('e', {}, given)).stderr).to.match(says)
    await stage.did('e', ['config', 'set', 'https.url', KAIROS_HTTPS_URL])
    expect((await stage.kairos('e', ['config', 'validate'])).stderr).to.match(/needs a certificate/)
  })
})
