import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { startEtcdCell } from '../helpers/keys/etcd-cell.ts'
import { endpointOf, EtcdClient, linesOf, openRequest, requestJson } from '../helpers/keys/etcd-client.ts'
import { requireEtcdProgram, startEtcd } from '../helpers/keys/etcd-server.ts'
import { freePort } from '../helpers/ports.ts'
import { LONGEST_START_MS } from '../helpers/processes.ts'
import { requireProgram, startServer } from './programs.ts'

const SPACE = '/api/v1/namespaces/kube-public'
const MAPS = `${SPACE}/configmaps`
const ADMIN = randomBytes(16).toString('hex')

/** Starts an API server on loopback, and waits until it is ready. */
async function startApiServer(directory: string, etcdFlags: string[]) {
  const port = await freePort()
  const key = join(directory, 'accounts.key')
  const server = startServer('kube-apiserver', [
    ...etcdFlags,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    `--secure-port=${port}`,
    `--cert-dir=${join(directory, 'serving')}`,
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    '--service-account-issuer=test',
    `--token-auth-file=${join(directory, 'users.csv')}`,
    '--authorization-mode=RBAC',
    '--service-cluster-ip-range=10.96.0.0/16',
  ])
  const url = `https://127.0.0.1:${port}`
  const optionsOf = async (more) => ({
    ca: await readFile(join(directory, 'serving', 'apiserver.crt')),
    headers: { authorization: `Bearer ${ADMIN}`, 'content-type': 'application/json' },
    ...more,
  })
  const open = async (path) => openRequest(url + path, await optionsOf({}))
  const ask = async (path, more = {}) => requestJson(url + path, await optionsOf(more))
  const isOk = (path) =>
    open(path).then(
      (response) => response.resume().statusCode === 200,
      () => false,
    )
  try {
    await server.until(
      'the API server is ready',
      async () => (await isOk('/readyz')) && isOk(SPACE),
      2 * LONGEST_START_MS,
    )
  } catch (error) {
    await server.stop('SIGKILL')
    throw error
  }
  return { ...server, open, ask }
}

/** Writes the API server's own files. @returns the flags with which it reaches the cell */
async function prepare(cell: RealCell, urls: string[], certificates: string): Promise<string[]> {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  await writeFile(cell.stage.path('accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
  await writeFile(cell.stage.path('users.csv'), `${ADMIN},admin,1,system:masters\n`)
  return [
    `--etcd-servers=${urls.join()}`,
    `--etcd-cafile=${join(certificates, 'ca.crt')}`,
    `--etcd-certfile=${join(certificates, 'client.crt')}`,
    `--etcd-keyfile=${join(certificates, 'client.key')}`,
  ]
}

describe('a cluster that has grown', function () {
  this.timeout(5 * LONGEST_START_MS)
  let cell, client, api
  after(async () => {
    client?.close()
    await api?.stop('SIGKILL')
    await cell?.close()
  })

  it('becomes ready with 276 Secrets of 1 MB', async () => {
    requireProgram('kube-apiserver', 'conda-forge has it in the package kubernetes-server')
    cell = await RealCell.open({ apart: true })
    await cell.found('a')
    client = await EtcdClient.of(cell.stage.path('a'))
    const data = { key: Buffer.alloc(750_000).toString('base64') }
    for (let n = 0; n < 276; n++) {
      const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: `s${n}`, namespace: 'kube-public' }, data }
      await client.call('Put', {
        key: Buffer.from(`/registry/secrets/kube-public/s${n}`),
        value: Buffer.from(JSON.stringify(secret)),
      })
    }
    const pki = cell.stage.path('pki')
    await cell.stage.did('a', [
      'token',
      'create',
      'kube',
      '--allow',
      'kv.read',
      '--allow',
      'kv.write',
      '--certificate',
      pki,
    ])
    const { url } = await endpointOf(cell.stage.path('a'))
    api = await startApiServer(cell.stage.path(), await prepare(cell, [url.replace('http:', 'https:')], pki))
    expect((await api.ask(`${SPACE}/secrets?limit=1`)).body.metadata.remainingItemCount).to.equal(275)
  })
})

describe('kube-apiserver', function () {
  this.timeout(5 * LONGEST_START_MS)
  let cell, cellFlags, api, etcd, firstVersion
  const created: string[] = []
  const watched: string[] = []

  /** As a Kubernetes client does, it repeats a request whose outcome is unknown. */
  const create = async (count) => {
    for (let n = 0; n < count; n++) {
      const name = `map-${String(created.length).padStart(3, '0')}`
      const body = { metadata: { name, labels: { test: 'yes' } }, data: { name } }
      await api.until(`${name} exists`, async () => [201, 409].includes((await api.ask(MAPS, { body })).status))
      created.push(name)
    }
  }
  const list = async () => {
    const items = []
    let next = ''
    do {
      const { body } = await api.ask(`${MAPS}?labelSelector=test&limit=7&continue=${next}`)
      items.push(...body.items)
      next = body.metadata.continue
    } while (next)
    return items
  }
  const expectAll = async () => {
    await api.until('the watch has every event', () => watched.length >= created.length)
    expect(watched).to.deep.equal(created.map((name) => `ADDED ${name}`))
    expect((await list()).map(({ data }) => data.name)).to.deep.equal(created)
  }

  before(async () => {
    requireProgram('kube-apiserver', 'conda-forge has it in the package kubernetes-server')
    const started = await startEtcdCell('api.port', { apart: true })
    cell = started.cell
    const { directory } = await started.certify('kube', '--allow', 'kv.read', '--allow', 'kv.write')
    cellFlags = await prepare(cell, Object.values(started.urls), directory)
    api = await startApiServer(cell.stage.path(), [...cellFlags, '--etcd-compaction-interval=30s'])
    firstVersion = (await api.ask(MAPS)).body.metadata.resourceVersion
    // This one watch is never opened again. An event of the type ERROR would show that the API server has lost its own.
    const events = linesOf(await api.open(`${MAPS}?watch=1&labelSelector=test&resourceVersion=${firstVersion}`))
    const collect = async () => {
      for await (const { type, object } of events) watched.push(`${type} ${object.metadata.name}`)
    }
    collect().catch((error) => watched.push(error.message))
  })
  afterEach(function () {
    cell?.stage.tested(this.currentTest)
  })
  after(async () => {
    await api?.stop('SIGKILL')
    await etcd?.stop()
    await cell?.close()
  })

  it('creates, lists and watches objects', async () => {
    await create(10)
    await expectAll()
  })

  it('stores a Secret of 1 MiB, and refuses an update of an old version', async () => {
    const data = { key: randomBytes(1_048_576).toString('base64') }
    const { status, body } = await api.ask(`${SPACE}/secrets`, { body: { metadata: { name: 'large' }, data } })
    expect(status).to.equal(201)
    expect((await api.ask(`${SPACE}/secrets/large`)).body.data.key === data.key).to.equal(true)
    const update = () => api.ask(`${SPACE}/secrets/large`, { method: 'PUT', body: { ...body, data: { key: 'YQ==' } } })
    expect([(await update()).status, (await update()).status]).to.deep.equal([200, 409])
  })

  it('keeps its objects and its watch when the leader is killed', async () => {
    const leader = await cell.leader()
    await Promise.all([create(10), cell.kill(leader)])
    await create(5)
    await expectAll()
    await cell.run(leader)
    await cell.acquainted()
  })

  it('keeps them through a rolling restart', async () => {
    for (const name of cell.names) {
      await Promise.all([create(5), cell.end(name)])
      await Promise.all([create(5), cell.run(name)])
      await cell.acquainted()
    }
    await expectAll()
  })

  it('compacts the history', async () => {
    const old = `${MAPS}?limit=1&resourceVersion=${firstVersion}&resourceVersionMatch=Exact`
    await api.until('the first version is gone', async () => (await api.ask(old)).status === 410)
    await create(1)
    await expectAll()
  })

  it('moves to etcd and back, as docs/extras/etcd.md describes', async () => {
    requireEtcdProgram('etcd')
    const identities = async () => (await list()).map(({ metadata }) => `${metadata.name} ${metadata.uid}`)
    const move = async (flags, ...commands) => {
      await create(1)
      const before = await identities()
      await api.stop('SIGKILL')
      for (const command of commands) await cell.stage.did('a', command)
      api = await startApiServer(cell.stage.path(), flags)
      expect(await identities()).to.deep.equal(before)
    }
    etcd = await startEtcd(cell.stage.path('etcd'))
    await move([`--etcd-servers=${etcd.url}`], ['kv', 'export', '--to-etcd', etcd.url, '--prefix', '/registry/'])
    expect((await api.ask(`${MAPS}/${created[0]}`, { method: 'DELETE' })).status).to.equal(200)
    await move(
      cellFlags,
      ['kv', 'rm', '--prefix', '/registry/'],
      ['kv', 'import', '--from-etcd', etcd.url, '--prefix', '/registry/'],
    )
    await create(1)
    expect((await list()).map(({ data }) => data.name)).to.deep.equal(created.slice(1))
  })
})
