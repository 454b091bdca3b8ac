import { X509Certificate } from 'node:crypto'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { certifyClient, createAuthority } from '../../../../node/extras/state/tokens/x509.ts'
import { startEtcdCell } from '../../../helpers/keys/etcd-cell.ts'
import {
  certificateIn,
  endpointOf,
  EtcdClient,
  linesOf,
  openRequest,
  requestJson,
} from '../../../helpers/keys/etcd-client.ts'
import { freePort } from '../../../helpers/ports.ts'
import { eventually } from '../../../helpers/processes.ts'

const KEY = { key: Buffer.from('shop/tea') }
const JSON_KEY = { key: KEY.key.toString('base64') }
const SHOP = ['--allow', 'kv.read:shop/', '--allow', 'kv.write:shop/']
const outcome = (call) =>
  call.then(
    () => 'ok',
    ({ message }) => message,
  )

describe('client certificates', () => {
  let cell, urls, certify, shop
  const clients: EtcdClient[] = []
  const connect = (url, tls, metadata = {}) => clients[clients.push(new EtcdClient(url, metadata, tls)) - 1]
  const apiOf = async (name) => (await endpointOf(cell.stage.path(name))).url
  const issue = async (subject, ...flags) => {
    const issued = await certify(subject, ...SHOP, ...flags)
    return { ...issued, tls: await certificateIn(issued.directory) }
  }

  before(async () => {
    ;({ cell, urls, certify } = await startEtcdCell('etcd.port'))
  })
  after(async () => {
    for (const client of clients) client.close()
    await cell?.close()
  })

  it('are announced as missing by doctor while etcd.port has none to offer', async () => {
    expect(await outcome(requestJson(`${urls.b}/version`))).to.include('before secure TLS connection')
    expect((await cell.stage.kairos('b', ['doctor', '--all'])).stdout).to.include('--certificate')
  })

  it('are written with a private key, last a year, and replace no file', async () => {
    shop = await issue('shop')
    expect(await readdir(shop.directory)).to.have.members(['ca.crt', 'client.crt', 'client.key'])
    expect((await stat(join(shop.directory, 'client.key'))).mode & 0o777).to.equal(0o600)
    const again = await cell.stage.kairos('a', ['token', 'create', 'other', ...SHOP, '--certificate', shop.directory])
    expect(again.stderr).to.include('ca.crt')
    const { tokens } = await cell.stage.json('a', ['token', 'ls'])
    expect(tokens.map(({ subject }) => subject)).to.deep.equal(['shop'])
    expect(new X509Certificate(shop.tls.cert).validToDate.toISOString()).to.equal(tokens[0].expires)
    expect(Date.parse(tokens[0].expires) - Date.parse(tokens[0].created)).to.be.closeTo(365 * 86_400_000, 86_400_000)
  })

  it('are not needed for etcd’s probes on etcd.port', async () => {
    const probe = async (path) => {
      const response = await openRequest(urls.a + path, { ca: shop.tls.ca })
      return `${response.statusCode} ${(await response.toArray()).join('')}`
    }
    for (const path of ['/livez', '/readyz', '/readyz/linearizable_read'])
      expect(await probe(path)).to.equal('200 ok\n')
    expect(await probe('/readyz?verbose&exclude=non_learner&exclude=data_corruption')).to.equal(
      '200 [+]serializable_read ok\n[+]linearizable_read ok\nok\n',
    )
  })

  it('have the rights of their token on every member, on both ports', async () => {
    for (const name of cell.names)
      for (const url of [urls[name], (await apiOf(name)).replace('http:', 'https:')]) {
        await eventually(`${url} serves`, async () => (await outcome(connect(url, shop.tls).call('Put', KEY))) === 'ok')
        const other = connect(url, shop.tls).call('Put', { key: Buffer.from('bank/a') })
        expect(await outcome(other)).to.equal('etcdserver: permission denied')
        expect((await requestJson(`${url}/v3/kv/range`, { ...shop.tls, body: JSON_KEY })).body.count).to.equal('1')
      }
  })

  it('leave the other routes to the API port, where the same rights apply', async () => {
    const api = (await apiOf('b')).replace('http:', 'https:')
    expect((await requestJson(`${api}/api/v1/tokens`, shop.tls)).status).to.equal(403)
    expect((await requestJson(`${urls.b}/api/v1/tokens`, shop.tls)).status).to.equal(404)
    expect(await outcome(requestJson(`${urls.b.replace('https:', 'http:')}/version`))).to.not.equal('ok')
  })

  it('can be replaced by a token, and do not count in the request of a web page', async () => {
    const { ca } = shop.tls
    expect(await outcome(connect(urls.b, { ca }).call('Range', KEY))).to.equal('etcdserver: user name is empty')
    expect(await outcome(connect(urls.b, { ca }, { token: shop.token }).call('Range', KEY))).to.equal('ok')
    const fromPage = { ...shop.tls, body: JSON_KEY, headers: { origin: 'https://example.org' } }
    expect((await requestJson(`${urls.b}/v3/kv/range`, fromPage)).body.message).to.include('user name is empty')
    const own = `${(await apiOf('b')).replace('http:', 'https:')}/api/v1/kv/status`
    const statusFrom = async (site) =>
      (await requestJson(own, { ...shop.tls, headers: { 'sec-fetch-site': site } })).status
    expect(await Promise.all(['none', 'same-site', 'cross-site'].map(statusFrom))).to.deep.equal([200, 401, 401])
  })

  it('are refused if another authority has made them for the same token', async () => {
    const validity = { now: Date.now(), expires: Date.now() + 3_600_000 }
    const [{ id }] = (await cell.stage.json('a', ['token', 'ls'])).tokens
    const other = await certifyClient(await createAuthority('Kairos cell', validity), 'shop', id, validity)
    const call = connect(urls.b, { ...shop.tls, ...other }).call('Range', KEY)
    expect(await outcome(call)).to.equal('etcdserver: invalid auth token')
  })

  it('are renewed together with their token', async () => {
    const { token, directory, tls } = await issue('renewed', '--for', '1h', '--renew-for', '1d')
    await cell.stage.did('b', ['token', 'refresh', token, '--certificate', directory])
    const renewed = await certificateIn(directory)
    expect(renewed.ca).to.equal(shop.tls.ca)
    expect(renewed.cert).to.not.equal(tls.cert)
    for (const one of [tls, renewed]) expect(await outcome(connect(urls.c, one).call('Range', KEY))).to.equal('ok')
  })

  it('lose their open connections’ streams and calls when the token is revoked or expires', async () => {
    const endings = [
      ['revoked', [], () => cell.stage.did('a', ['token', 'revoke', 'revoked'])],
      ['brief', ['--for', '8s'], async () => undefined],
    ] as const
    for (const [subject, flags, end] of endings) {
      const { tls } = await issue(subject, ...flags)
      const client = connect(urls.c, tls)
      const stream = client.stream('Watch')
      stream.send({ create: KEY })
      const lines = linesOf(await openRequest(`${urls.c}/v3/watch`, { ...tls, body: { create_request: JSON_KEY } }))
      await Promise.all([stream.next(), lines.next()])
      await end()
      expect(await stream.ended).to.include({ status: 16 })
      expect((await lines.next()).value.error).to.include({ code: 16, message: 'etcdserver: invalid auth token' })
      expect(await outcome(client.call('Range', KEY))).to.equal('etcdserver: invalid auth token')
    }
  })

  it('let a client find every member, also one that is away or announces another address', async () => {
    const client = connect(urls.a, shop.tls)
    const listed = async () => {
      const { members } = await client.call('MemberList')
      return Object.fromEntries(members.map(({ name, clientUrls }) => [name, clientUrls.join()]))
    }
    await eventually('three addresses', async () => Object.values(await listed()).every(Boolean))
    expect(await listed()).to.deep.equal(urls)
    await cell.end('c')
    expect(await listed()).to.deep.equal(urls)
    await cell.run('c', { env: { KAIROS_ETCD_ANNOUNCE: 'https://c.example:2379' } })
    await eventually('the new address', async () => (await listed()).c === 'https://c.example:2379')
    expect((await requestJson(`${urls.c}/version`, { ...shop.tls, servername: 'c.example' })).status).to.equal(200)
  })

  it('stay valid when the authority is replaced after a theft, but need its new certificate', async () => {
    await cell.stage.did('a', ['member', 'rm', 'c', '--stolen'])
    const { ca } = (await issue('fresh', '--new-authority')).tls
    const range = (tls) => outcome(requestJson(`${urls.b}/v3/kv/range`, { ...tls, body: JSON_KEY }))
    await eventually('a new server certificate', async () => (await range(shop.tls)) !== 'ok')
    expect((await connect(urls.b, { ...shop.tls, ca }).call('Range', KEY)).count).to.equal(1)
  })

  it('come from a new authority after a restore into a new mesh', async () => {
    const { stage } = cell
    await stage.did('a', ['backup', '--no-secrets', '-o', stage.path('saved')])
    await stage.did('new', ['restore', stage.path('saved')])
    await stage.run('new', {
      KAIROS_NETWORK_LISTEN: '/ip4/127.0.0.1/tcp/0',
      KAIROS_ETCD_PORT: String(await freePort()),
    })
    await stage.did('new', ['token', 'create', 'shop', ...SHOP, '--certificate', stage.path('new-pki')])
    const tls = await certificateIn(stage.path('new-pki'))
    expect(tls.ca).to.not.equal(shop.tls.ca)
    expect((await connect((await apiOf('new')).replace('http:', 'https:'), tls).call('Range', KEY)).count).to.equal(1)
  })
})
