import { connect } from 'node:net'
import { expect } from 'chai'
import { METHODS } from '../../../../node/extras/state/etcd/messages.ts'
import { endpointOf, EtcdClient, linesOf, openRequest, requestJson } from '../../../helpers/keys/etcd-client.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { eventually } from '../../../helpers/processes.ts'
import { needs } from '../../../helpers/systems.ts'

const b = (text) => Buffer.from(text)
const under = (prefix) => ({ key: b(`${prefix}/`), rangeEnd: b(`${prefix}0`) })
const failure = (call) => call.then(expect.fail, ({ status, message }) => `${status} ${message}`)
const eventsIn = (responses) => responses.flatMap(({ events }) => events)
const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }

describe('etcd’s gRPC protocol', () => {
  let mesh: Operators
  let client: EtcdClient
  const clients: EtcdClient[] = []
  const kept = (one) => (clients.push(one), one)
  const put = (key, value, more = {}) => client.call('Put', { key: b(key), value: b(value), ...more })
  const watch = async (create, metadata = {}, through = client) => {
    const stream = through.stream('Watch', metadata)
    stream.send({ create })
    return Object.assign(stream, { created: await stream.next() })
  }
  const gauge = async (name) => Number(new RegExp(`^${name}\\S* (\\d+)`, 'm').exec(await mesh.metrics('alpha'))[1])

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha'])
    await mesh.run('alpha', SILENT)
    client = kept(await EtcdClient.of(mesh.stage.path('alpha')))
    await eventually('a leader', async () => (await client.call('Status')).leader)
  })
  after(async () => {
    for (const one of clients) one.close()
    await mesh.close()
  })

  it('shares its keys with the command line, on the port and on the socket', async function () {
    needs(this, 'POSIX')
    const { header } = await put('app/mode', 'fast')
    expect(header.revision).to.equal(2)
    expect(await mesh.stage.did('alpha', ['kv', 'get', 'app/mode'])).to.equal('fast\n')
    const { token } = await endpointOf(mesh.stage.path('alpha'))
    const createConnection = () => connect(mesh.stage.path('alpha', 'api.sock'))
    const local = kept(new EtcdClient('http://localhost', { token }, { createConnection }))
    const compare = [{ key: b('app/mode'), target: 'value', value: b('fast') }]
    const txn = await local.call('Txn', { compare, success: [{ txn: { success: [{ range: under('app') }] } }] })
    expect(txn.responses[0].txn.responses[0].range.kvs[0]).to.include({ modRevision: 2, version: 1 })
    const { members } = await client.call('MemberList')
    expect(members.map(({ id, name }) => [id, name])).to.deep.equal([[header.memberId, 'alpha']])
    expect(await client.call('Status')).to.include({ version: '3.6.0', leader: header.memberId })
    expect((await client.call('Alarm')).alarms).to.deep.equal([])
  })

  it('refuses bad calls with etcd’s texts, and keeps the connection', async () => {
    const nested = (depth) => (depth === 0 ? {} : { success: [{ txn: nested(depth - 1) }] })
    const frame = METHODS.Range.request.frame({ key: b('a') })
    const cases = [
      [put('', 'x'), '3 etcdserver: key is not provided'],
      [put('a', 'x', { lease: '07' }), '5 etcdserver: requested lease not found'],
      [put('a', Buffer.alloc(1_572_865)), '3 etcdserver: request is too large'],
      [put('a', Buffer.alloc(3e6)), '8 grpc: received message larger than max'],
      [client.call('Range', { key: b('a'), revision: 2 ** 62 }), '11 etcdserver: mvcc: required revision is a future'],
      [client.call('Txn', nested(500)), '3 etcdserver: too many operations in txn request'],
      [
        client.call('Txn', { compare: Array.from({ length: 100_000 }, () => ({})) }),
        '3 etcdserver: too many operations in txn request',
      ],
      [client.call('Status', {}, { token: '' }), '3 etcdserver: user name is empty'],
      [client.call('Status', {}, { token: 'wrong' }), '16 etcdserver: invalid auth token'],
      [client.call('Authenticate', { password: 'wrong' }), '3 etcdserver: authentication failed'],
      [client.call('Status', {}, { ':path': '/etcdserverpb.Maintenance/Snapshot' }), '12 kairos'],
      [client.call('Alarm', { action: 'activate' }), '12 kairos'],
      [client.callWithBytes('Range', Buffer.of(0, 0, 0, 0, 2, 10, 9)), '3 kairos: the request is not a valid'],
      [client.callWithBytes('Range', Buffer.of(1, 0, 0, 0, 0)), '12 kairos: compressed'],
      [client.callWithBytes('Range', frame.subarray(0, -1)), '3 kairos: this method takes exactly one'],
      [client.callWithBytes('Range', Buffer.concat([frame, frame])), '3 kairos: this method takes exactly one'],
    ]
    const texts = await Promise.all(cases.map(([call]) => failure(call)))
    for (const [at, text] of texts.entries()) expect(text).to.include(cases[at][1])
    expect((await client.call('Range', under('app'))).count).to.equal(1)
  })

  it('carries several watches on a stream, with progress, cancellation and compaction', async () => {
    const stream = await watch({ ...under('w'), prevKv: true })
    stream.send({ create: { key: b('w/a'), filters: ['noPut'] } })
    const { watchId } = await stream.next()
    await put('w/a', '1')
    const { header } = await client.call('DeleteRange', under('w'))
    stream.send({ progress: {} })
    await stream.until((all) => all.at(-1)?.watchId === 'f'.repeat(16))
    expect(stream.received.pop().header.revision).to.equal(header.revision)
    const seen = stream.received.splice(0).flatMap((one) => one.events.map((e) => [one.watchId, e.type, !!e.prevKv]))
    expect(seen).to.have.deep.members([
      [undefined, undefined, false],
      [undefined, 'delete', true],
      [watchId, 'delete', false],
    ])
    stream.send({ cancel: { watchId } })
    expect(await stream.next()).to.include({ watchId, canceled: true })
    await client.call('Compact', { revision: header.revision })
    stream.send({ create: { ...under('w'), startRevision: 2 } })
    await stream.next()
    expect(await stream.next()).to.include({ canceled: true, compactRevision: header.revision })
    stream.http.close()
  })

  inFull.it('loses no event of a client that stops reading, and splits large responses on request', async () => {
    const stream = await watch({ ...under('big'), prevKv: true, fragment: true })
    stream.http.pause()
    for (let n = 0; n < 14; n++) await put(`big/${n % 4}`, Buffer.alloc(500_000, n))
    await client.call('DeleteRange', under('big'))
    stream.http.resume()
    await stream.until((all) => eventsIn(all).length >= 18)
    const values = eventsIn(stream.received).map(({ kv }) => kv.value?.[0])
    expect(values).to.deep.equal([...Array(14).keys(), ...Array(4)])
    expect(stream.received.slice(-2).map(({ fragment }) => fragment)).to.deep.equal([true, undefined])
    stream.http.close()
  })

  it('renews leases in order, and reports a missing one by its TTL', async () => {
    const { id } = await client.call('LeaseGrant', { ttl: 600 })
    await put('leased', 'x', { lease: id })
    const stream = client.stream('LeaseKeepAlive')
    for (const one of [id, '07', id]) stream.send({ id: one })
    stream.http.end()
    expect(await stream.ended).to.equal(undefined)
    expect(stream.received.map(({ ttl }) => ttl)).to.deep.equal([600, undefined, 600])
    expect((await client.call('LeaseTimeToLive', { id, keys: true })).keys.map(String)).to.deep.equal(['leased'])
    await client.call('LeaseRevoke', { id })
    expect((await client.call('LeaseTimeToLive', { id })).ttl).to.equal(-1)
  })

  it('limits a token to its prefixes, and ends its streams when it is revoked', async () => {
    const rights = ['--allow', 'kv.read:shop/', '--allow', 'kv.write:shop/']
    const password = (await mesh.stage.did('alpha', ['token', 'create', 'shop', ...rights, '--for', '1h', '-q'])).trim()
    const { token } = await client.call('Authenticate', { name: 'shop', password }, { token: '' })
    await client.call('Put', { key: b('shop/tea') }, { token })
    expect(await failure(client.call('Range', under('app'), { token }))).to.equal('7 etcdserver: permission denied')
    const streams = [await watch(under('app'), { token }), await watch(under('shop'), { token })]
    expect(streams[0].created.cancelReason).to.include('permission denied')
    const renewals = client.stream('LeaseKeepAlive', { token })
    renewals.send({ id: '07' })
    await renewals.next()
    await mesh.stage.did('alpha', ['token', 'revoke', 'shop'])
    for (const { ended } of [...streams, renewals]) expect(await ended).to.include({ status: 16 })
  })

  it('forgets the watches of a connection that has gone', async () => {
    const other = await EtcdClient.of(mesh.stage.path('alpha'))
    await watch(under('gone'), {}, other)
    expect(await gauge('kairos_kv_watch_entries')).to.be.above(0)
    other.close()
    for (const name of ['kairos_kv_watch_entries', 'kairos_etcd_open_calls_entries'])
      await eventually(name, async () => (await gauge(name)) === 0)
  })

  describe('the JSON gateway', () => {
    const base64 = (text) => b(text).toString('base64')
    let url, headers
    const post = (path, body, more = {}) => requestJson(`${url}/v3/${path}`, { body, headers, ...more })
    before(async () => {
      const endpoint = await endpointOf(mesh.stage.path('alpha'))
      url = endpoint.url
      const { body } = await post('auth/authenticate', { name: 'any', password: endpoint.token })
      headers = { authorization: body.token }
    })

    it('tells its version and health without a token', async () => {
      expect((await requestJson(`${url}/version`)).body).to.include({ etcdserver: '3.6.0', etcdcluster: '3.6.0' })
      for (const query of ['', '?serializable=true&exclude=NOSPACE'])
        expect(await requestJson(`${url}/health${query}`)).to.deep.equal({
          status: 200,
          body: { health: 'true', reason: '', name: 'kairos', status: 'pass', message: 'ready' },
        })
    })

    it('serves keys, transactions and leases with etcd’s names, and keeps every digit of an id', async () => {
      const [key, value, ID] = [base64('json/a'), base64('1'), '9007199254740993']
      expect((await post('lease/grant', `{"ID":${ID},"TTL":600}`)).body).to.include({ ID, TTL: '600' })
      const compare = [{ key, target: 'CREATE', create_revision: 0 }]
      const success = [{ request_put: { key, value, lease: ID } }, { requestRange: { key } }]
      const { body } = await post('kv/txn', { compare, success })
      expect(body.responses[1].response_range.kvs[0]).to.include({
        value,
        lease: ID,
        mod_revision: body.header.revision,
      })
      expect((await post('lease/keepalive', { ID })).body.result).to.include({ ID, TTL: '600' })
      await post('kv/lease/revoke', { ID })
      expect((await post('kv/range', { key })).body).to.have.keys('header')
      expect((await post('cluster/member/list', '')).body.members[0].clientURLs).to.deep.equal([url])
    })

    it('refuses bad calls with etcd’s codes', async () => {
      const cases = [
        [post('kv/range', { key: 'YQ==' }, { headers: {} }), '400 3 etcdserver: user name is empty'],
        [post('kv/range', {}, { headers: { authorization: 'wrong' } }), '401 16 etcdserver: invalid auth token'],
        [post('kv/range', '{"key":'), '400 3 kairos: the body must be valid JSON'],
        [post('kv/range', '{}{}'), '400 3 kairos: this method takes exactly one message'],
        [post('kv/range', { key: 'not base64' }), '400 3 kairos: key must be base64'],
        [post('kv/range', { key: 'YQ==', limit: 1.5 }), '400 3 kairos: limit must be an integer'],
        [post('kv/range', { key: 'YQ==', sort_order: 'UP' }), '400 3 kairos: sort_order must be one of NONE'],
        [post('kv/txn', { success: {} }), '400 3 kairos: success must be a list'],
        [
          post('kv/txn', `${'{"success":[{"request_txn":'.repeat(50)}{}${'}]}'.repeat(50)}`),
          '400 3 etcdserver: too many',
        ],
        [post('kv/put', { key: 'YQ==', value: 'A'.repeat(3e6) }), '400 3 etcdserver: request is too large'],
        [post('kv/put', { key: 'YQ==', lease: 7 }), '404 5 etcdserver: requested lease not found'],
        [post('maintenance/snapshot', {}), '501 12 kairos: /v3/maintenance/snapshot is not served'],
      ]
      const answers = await Promise.all(cases.map(([call]) => call))
      for (const [at, { status, body }] of answers.entries())
        expect(`${status} ${body.code} ${body.message}`).to.include(cases[at][1])
    })

    it('streams a watch until its client goes', async () => {
      const key = base64('json/w')
      const response = await openRequest(`${url}/v3/watch`, { headers, body: { create_request: { key } } })
      const lines = linesOf(response)
      expect((await lines.next()).value.result.created).to.equal(true)
      await put('json/w', '1')
      expect((await lines.next()).value.result.events[0].kv).to.include({ key, value: base64('1') })
      await post('kv/deleterange', { key })
      expect((await lines.next()).value.result.events[0].type).to.equal('DELETE')
      await lines.return(undefined)
      response.destroy()
      await eventually('no watch', async () => (await gauge('kairos_kv_watch_entries')) === 0)
    })
  })

  it('is served by a light node, whose streams end when it stops', async () => {
    await mesh.join('lamp', 'alpha', 'light')
    await mesh.run('lamp', SILENT)
    const lamp = kept(await EtcdClient.of(mesh.stage.path('lamp')))
    await eventually('a full node answers', () => lamp.call('Status').catch(() => false))
    const stream = await watch(under('lamp'), { hasleader: 'true' }, lamp)
    await lamp.call('Put', { key: b('lamp/a'), value: b('on') })
    expect(String((await stream.next()).events[0].kv.value)).to.equal('on')
    await mesh.end('lamp')
    expect(await stream.ended).to.include({ status: 14, message: 'etcdserver: server stopped' })
  })
})
