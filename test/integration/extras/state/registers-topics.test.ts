import { cp, readFile, rm, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { collectRows } from '../../../helpers/api/api-rows.ts'
import { carOf, directory, startSource } from '../../../helpers/content/gateway.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually } from '../../../helpers/processes.ts'

const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }

describe('registers, topics and schemas in a mesh', () => {
  let mesh: Operators
  let done: AbortController
  let source
  const did = async (node, ...args) => (await mesh.stage.did(node, args)).trim()
  const refused = async (node, ...args) => (await mesh.stage.kairos(node, args)).stderr
  const rowsOf = (node, route) => collectRows(mesh.stage.path(node), route, done.signal)
  const valuesOf = async (node, key) =>
    (await mesh.call(node, `registers/get?key=${key}`)).data?.values.map(({ value }) => value).sort() ?? []
  const shows = (node, key, ...values) =>
    eventually(`${node} has ${values} in ${key}`, async () => `${await valuesOf(node, key)}` === `${values}`)
  const digestOf = async (node) => (await mesh.call(node, 'spaces')).data.spaces[0]?.digest
  const setMany = (node, value) =>
    Promise.all(Array.from({ length: 60 }, (_, n) => mesh.call(node, 'registers/set', { key: `crew/n${n}`, value })))
  async function file(name, content) {
    await writeFile(mesh.stage.path(name), JSON.stringify(content))
    return mesh.stage.path(name)
  }

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'])
    source = await startSource()
    await Promise.all([
      mesh.runApart('alpha', SILENT),
      mesh.run('beta', { ...SILENT, KAIROS_IPFS_GATEWAYS: source.url }),
    ])
    await mesh.join('guest', 'alpha', 'light')
    await mesh.run('guest', SILENT)
  })
  beforeEach(() => void (done = new AbortController()))
  afterEach(() => done.abort())
  after(async () => {
    await mesh.close()
    source.close()
  })

  it('load nothing before they are used, not even for a request without a token', async () => {
    const api = (await readFile(mesh.stage.path('beta', 'api'), 'utf8')).trim()
    for (const route of ['spaces', 'schemas', 'topics/sub'])
      for (const headers of [{}, { authorization: 'Bearer wrong' }])
        expect((await fetch(`${api}/api/v1/${route}`, { headers })).status).to.equal(401)
    expect(await mesh.metrics('beta')).not.to.match(/kairos_(register|topic|schema)_/)
  })

  it('carry a space to all nodes, and let only its writers write', async () => {
    await did('alpha', 'space', 'create', 'crew', '--writers', 'alpha,beta')
    await did('alpha', 'space', 'create', 'own', '--share', 'beta')
    await did('alpha', 'reg', 'set', 'own/door', 'open')
    await eventually('beta holds registers unasked', async () => /stored_bytes [1-9]/.test(await mesh.metrics('beta')))
    await shows('guest', 'own/door', 'open')
    expect(await did('beta', 'reg', 'get', 'own/door')).to.equal('open')
    expect(await refused('beta', 'reg', 'set', 'own/door', 'shut')).to.include('E_SPACE_READ_ONLY')
    expect(await refused('beta', 'space', 'create', 'own')).to.include('E_SPACE_EXISTS')
    expect(await refused('beta', 'space', 'create', 'x', '--writers', 'gamma')).to.include('no cell gamma')
    expect(await refused('beta', 'reg', 'set', 'crew/x', 'x'.repeat(65_537))).to.include('E_REG_TOO_LARGE')
    expect(await refused('alpha', 'reg', 'set', 'own/door', 'shut', '--was', 'none')).to.include('E_REG_CHANGED')
  })

  it('deliver messages by wildcard, and only those that match the receiver’s schema', async () => {
    const order = { type: 'object', properties: { id: { type: 'integer' } }, required: ['id'] }
    await did('beta', 'schema', 'add', 'order', await file('1.json', order), '--bind', 'topic:shared/shop.orders.')
    expect(await refused('beta', 'topic', 'pub', 'shared/shop.orders.new', '{"id":"x"}')).to.include(
      '/id must be integer',
    )
    const [far, near] = [
      await rowsOf('beta', 'topics/subscribe?subject=shared/shop.>'),
      await rowsOf('alpha', 'topics/subscribe?subject=*.bytes'),
    ]
    await eventually('the subscription has spread', async () => {
      await did('guest', 'topic', 'pub', 'shared/shop.ping', '')
      return far.length > 1
    })
    await eventually('alpha reaches beta', async () => {
      await did('alpha', 'topic', 'pub', 'shared/shop.ping', 'alpha')
      return far.some(({ data }) => data === 'alpha')
    })
    await did('alpha', 'topic', 'pub', 'shared/shop.here', 'only', '--local')
    const messages = [
      { subject: 'shared/shop.orders.new', data: '{}' },
      { subject: 'shared/shop.orders.new', data: '{"id":7}' },
      { subject: 'shared/shop.bytes', data: '/wA=', encoding: 'base64' },
    ]
    await mesh.call('alpha', 'topics/publish-batch', { messages })
    await eventually('the batch arrives', () => [far, near].every((rows) => rows.some(({ encoding }) => encoding)))
    const got = far.filter(({ type, subject }) => type === 'message' && subject !== 'shared/shop.ping')
    expect(got.map(({ data }) => data)).to.deep.equal(['{"id":7}', '/wA='])
    expect(near.slice(1).map(({ subject }) => subject)).to.deep.equal(['shared/shop.bytes'])
  })

  it('refuse an incompatible version of a schema, and check writes against the newest', async () => {
    const stricter = await file('2.json', { type: 'object', required: ['id', 'name'] })
    expect(await refused('beta', 'schema', 'add', 'order', stricter)).to.include('#/properties/name is required')
    expect((await mesh.stage.kairos('beta', ['schema', 'check', 'order', stricter, '--next'])).code).to.equal(4)
    const added = await did(
      'beta',
      'schema',
      'add',
      'order',
      stricter,
      '--compatibility',
      'none',
      '--bind',
      'reg:crew/ö',
    )
    expect(added).to.include('version 2')
    expect(await refused('beta', 'reg', 'set', 'crew/ö1', '{"id":1}')).to.include("required property 'name'")
    await did('beta', 'schema', 'bind', 'order', 'kv:orders/')
    const put = (key, value) => ({ put: { key, value } })
    const answers = [
      await mesh.call('beta', 'kv/put', { key: 'orders/1', value: '{"id":1}' }),
      await mesh.call('beta', 'kv/txn', { success: [put('other', '1')], failure: [put('orders/1', 'no JSON')] }),
    ]
    expect(answers.map(({ code }) => code)).to.deep.equal(['E_SCHEMA_MISMATCH', 'E_SCHEMA_MISMATCH'])
    expect(await did('beta', 'kv', 'set', 'orders/1', '{"id":1,"name":"tea"}')).to.equal('revision 2')
    expect(await refused('beta', 'schema', 'rm', 'order')).to.include('E_SCHEMA_BOUND')
    await did('beta', 'schema', 'unbind', 'order', 'reg:crew/ö')
    await did('beta', 'reg', 'set', 'crew/ö1', 'anything')
  })

  it('do not let a cell publish what another cell or a light node got from outside', async () => {
    const secret = {
      cid: CID.parse(await did('alpha', 'add', '-Q', await file('secret', 'private'), '--share', 'beta')),
    }
    const [fetched, imported] = [await directory({ fetched: secret }), await directory({ imported: secret })]
    source.offer(fetched)
    await did('beta', 'pin', 'add', `${fetched.cid}`, '--outside', '--wait')
    await did('beta', 'pin', 'add', `${fetched.cid}`, '--share', 'alpha', '--confirm-share')
    await mesh.stage.kairos('guest', ['add', '--no-pin', '--car', '-'], { input: carOf([imported]) })
    expect(await refused('alpha', 'pin', 'add', `${fetched.cid}`, '--public')).to.include('no member of the cell that')
    for (const node of ['guest', 'alpha'])
      expect(await refused('alpha', 'pin', 'add', `${imported.cid}`, '--public')).to.include(`according to ${node},`)
  })

  it('check what a light node writes, also while it is offline', async () => {
    const set = async (value) => (await mesh.call('guest', 'registers/set', { key: 'own/level', value })).code
    await did(
      'alpha',
      'schema',
      'add',
      'level',
      await file('level.json', { type: 'number' }),
      '--bind',
      'reg:own/level',
    )
    // A write waits only two seconds for the schemas. On a busy machine, a later write gets them.
    await eventually('the light node has the schema', async () => (await set('"high"')) === 'E_SCHEMA_MISMATCH')
    expect(await set('1')).to.equal(undefined)
    await did(
      'alpha',
      'schema',
      'add',
      'level',
      await file('level.json', { type: 'integer' }),
      '--compatibility',
      'none',
    )
    let count = 0
    await eventually('the new version applies', async () => (await set(`${count++}.5`)) === 'E_SCHEMA_MISMATCH')
    await Promise.all([mesh.end('guest'), mesh.end('alpha')])
    await mesh.run('guest', SILENT)
    expect([await set('0.25'), await set('2')]).to.deep.equal(['E_SCHEMA_MISMATCH', undefined])
    await mesh.runApart('alpha', SILENT)
    await shows('alpha', 'own/level', '2')
  })

  it('keep both sides of a partition through kill -9, until somebody observes', async () => {
    await Promise.all([mesh.end('guest'), mesh.end('beta')])
    await setMany('alpha', 'north')
    await did('alpha', 'reg', 'set', 'crew/plan', 'north', '--with', 'crew/ship=tern')
    await mesh.kill('alpha')
    await mesh.run('beta', SILENT)
    await setMany('beta', 'south')
    await did('beta', 'reg', 'set', 'crew/plan', 'south', '--with', 'crew/ship=gull')
    const watched = await rowsOf('beta', 'registers/watch?prefix=crew/ship')
    await mesh.run('alpha', SILENT)
    await eventually('the replicas are equal', async () => (await digestOf('alpha')) === (await digestOf('beta')))
    expect(await did('alpha', 'reg', 'get', 'crew/plan')).to.equal('2 values: south (beta), north (alpha)')
    expect((await did('beta', 'reg', 'ls', 'crew', '--conflicts')).split('\n')).to.have.length(62)
    expect(await refused('alpha', 'reg', 'set', 'crew/plan', 'west')).to.include('E_REG_UNRESOLVED')
    await did('alpha', 'reg', 'observe', 'crew/plan', '--pick', 'alpha')
    await eventually('the watcher sees the observation', () => watched.length === 4)
    const seen = watched.map(({ type, values = [] }) => `${type} ${values.map(({ value }) => value)}`)
    expect(seen).to.deep.equal(['present gull', 'ready ', 'change gull,tern', 'change tern'])
    await did('beta', 'reg', 'entangle', 'crew/plan', '--undo')
    expect(JSON.parse(await did('beta', 'reg', 'rm', 'crew/ship', '--json')).entangled).to.deep.equal([])
    await shows('alpha', 'crew/ship')
    await shows('alpha', 'crew/plan', 'north')
  })

  it('keep both values of a restored writer, and doctor names it', async () => {
    const [directory, copy] = [mesh.stage.path('guest'), mesh.stage.path('copy')]
    await cp(directory, copy, { recursive: true })
    await mesh.run('guest', SILENT)
    await did('guest', 'reg', 'set', 'crew/log', 'lost')
    await shows('alpha', 'crew/log', 'lost')
    await Promise.all(['guest', 'alpha', 'beta'].map((name) => mesh.end(name)))
    await rm(directory, { recursive: true })
    await cp(copy, directory, { recursive: true })
    await mesh.run('guest', SILENT)
    await did('guest', 'reg', 'set', 'crew/log', 'new')
    await mesh.run('alpha', SILENT)
    for (const node of ['alpha', 'guest']) await shows(node, 'crew/log', 'lost', 'new')
    const doctor = async () => (await mesh.stage.kairos('alpha', ['doctor', '--json'])).stdout
    expect(await doctor()).to.include('guest has reused a counter in crew/log')
    await did('alpha', 'reg', 'observe', 'crew/log')
    expect(await doctor()).not.to.include('reused a counter')
  })

  it('remove a space for good, also on a node that returns after the name is in use again', async () => {
    const watching = refused('guest', 'reg', 'watch', 'own')
    expect(await refused('alpha', 'space', 'rm', 'own')).to.include('E_SPACE_NOT_EMPTY')
    for (const name of ['crew', 'own']) await did('alpha', 'space', 'rm', name, '--force')
    expect(await watching).to.include('E_SPACE_UNKNOWN')
    await did('guest', 'space', 'create', 'own')
    await did('alpha', 'share', 'all', '--yes')
    await did('guest', 'reg', 'set', 'own/window', 'open')
    await mesh.run('beta', SILENT)
    for (const node of ['beta', 'alpha', 'guest']) {
      await shows(node, 'own/window', 'open')
      expect((await mesh.call(node, 'spaces')).data.spaces.map(({ name, keys }) => [name, keys])).to.deep.equal([
        ['own', 1],
      ])
    }
    expect(await refused('beta', 'space', 'rm', 'own', '--force')).to.include('E_SPACE_READ_ONLY')
  })
})
