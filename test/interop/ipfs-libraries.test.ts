import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { block, carOf } from '../helpers/content/gateway.ts'
import { ALL_RIGHTS, startForClients } from '../helpers/content/ipfs-clients.ts'
import { Stage } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

const SUITE = '@ipfs-shipyard/pinning-service-compliance'

/**
 * The suite would download the specification and pause a second between requests, and its schema library needs functions
 * that Node has removed. Its checks stay as they are.
 */
const offlineHook = (specification) => `
import { registerHooks } from 'node:module'
import util from 'node:util'
for (const type of ['String', 'Number', 'Boolean', 'Function', 'Undefined']) util['is' + type] = (value) => typeof value === type.toLowerCase()
util.isObject = (value) => value !== null && typeof value === 'object'
registerHooks({ load(url, context, next) {
  const loaded = next(url, context)
  if (!/compliance.*utils.(constants|getQueue).js$/.test(url)) return loaded
  const source = String(loaded.source).replace(/specLocation = .*/, ${JSON.stringify(`specLocation = ${JSON.stringify(specification)}`)})
  return { ...loaded, source: source.replace('interval: 1000', 'interval: 10') }
} })`

describe('libraries for IPFS (short)', () => {
  let stage, node, token, load

  before(async () => {
    ;({ load } = await installPackages('kubo-rpc-client@7.1.0', '@nftstorage/ipfs-cluster@5.0.1'))
    stage = await Stage.open()
    node = await startForClients(stage)
    token = await node.token('app', ...ALL_RIGHTS)
  })
  after(() => stage?.close())

  it('passes the 9 checks of the Pinning Service compliance suite', async () => {
    const { folder } = await installPackages(`${SUITE}@1.8.1`)
    // No package contains version 1.0.0 of the specification. This one has 0.1.2, unless PINNING_SPEC names a newer file.
    const mock = await installPackages('mock-ipfs-pinning-service@0.4.2')
    await writeFile(
      stage.path('hook.mjs'),
      offlineHook(
        process.env.PINNING_SPEC ?? join(mock.folder, 'node_modules/mock-ipfs-pinning-service/api/oas-doc.yaml'),
      ),
    )
    const suite = join(folder, 'node_modules', SUITE)
    const args = [
      '--import',
      stage.path('hook.mjs'),
      join(suite, 'dist/src/index.js'),
      '-s',
      `${node.url}/pinning`,
      token,
    ]
    const results = join(suite, 'dist/docs', '127.0.0.1.json')
    await writeFile(results, '{}').catch(() => undefined)
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: stage.path(), maxBuffer: 2 ** 26 })
    expect(JSON.parse(await readFile(results, 'utf8')), stdout.slice(-3000)).to.include({ total: 9, passed: 9 })
  })

  it('serves kubo-rpc-client', async () => {
    const ipfs = (await load('kubo-rpc-client')).create({
      url: node.url,
      headers: { authorization: `Bearer ${token}` },
    })
    const all = (items) => Array.fromAsync(items)
    const hello = await ipfs.add('hello world\n')
    expect([String(hello.cid), hello.size]).to.deep.equal(['QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o', 20])
    const large = randomBytes(3_000_000)
    const { cid } = (
      await all(ipfs.addAll([{ path: 'd/ü +', content: large }, { path: 'd/e' }], { wrapWithDirectory: true }))
    ).at(-1)
    expect(Buffer.concat(await all(ipfs.cat(`${cid}/d/ü +`))).equals(large)).to.equal(true)
    expect((await all(ipfs.ls(`${cid}/d`))).map(({ name, type }) => `${type} ${name}`)).to.deep.equal([
      'dir e',
      'file ü +',
    ])
    expect(String((await all(ipfs.dag.import([ipfs.dag.export(cid)])))[0].root.cid)).to.equal(String(cid))
    const dag = await ipfs.dag.put({ to: hello.cid, n: 1 })
    expect((await ipfs.dag.get(dag, { path: 'n' })).value).to.equal(1)
    const raw = await ipfs.block.put(Buffer.from('a block'))
    expect(Buffer.from(await ipfs.block.get(raw)).toString()).to.equal('a block')
    await ipfs.pin.add(dag)
    await ipfs.pin.rm(hello.cid)
    expect((await all(ipfs.pin.ls())).map((pin) => String(pin.cid)))
      .to.include.members([`${dag}`, `${cid}`])
      .and.not.include(`${hello.cid}`)
    const { name } = await ipfs.name.publish(`/ipfs/${dag}`)
    expect(await all(ipfs.name.resolve(name))).to.deep.equal([`/ipfs/${dag}`])
    expect(String((await ipfs.id()).id)).to.equal(node.peerId)
    expect((await ipfs.version()).version).to.include('kairos')
    expect((await all(ipfs.cat(cid)).catch((error) => error)).message).to.include('is a directory')
  })

  it('serves @nftstorage/ipfs-cluster', async () => {
    const { Cluster } = await load('@nftstorage/ipfs-cluster')
    const cluster = new Cluster(node.clusterUrl, { headers: { authorization: `Basic ${btoa(`app:${token}`)}` } })
    const [one, two, self] = [await block('one'), await block('two'), node.peerId]
    const cid = String(one.cid)
    expect(await cluster.add(new File(['one'], 'one.txt'), { metadata: { a: 'b' } })).to.include({
      name: 'one.txt',
      cid,
      size: 3,
    })
    expect((await cluster.allocation(cid)).metadata).to.deep.equal({ a: 'b' })
    const added = await cluster.addDirectory([new File(['one'], 'a'), new File(['two'], 'b')])
    expect(added.map(({ name }) => name)).to.deep.equal(['a', 'b', ''])
    expect(await cluster.addCAR(new Blob([carOf([two])]))).to.include({ name: 'blob', cid: String(two.cid), bytes: 3 })
    expect(await cluster.pin(cid, { name: 'renamed', replicationFactorMin: 1 })).to.include({ cid, name: 'renamed' })
    for (const status of [
      await cluster.status(cid),
      await cluster.recover(cid),
      ...(await cluster.statusAll({ cids: [cid] })),
    ])
      expect(status.peerMap[self]).to.include({ status: 'pinned', peerName: 'one' })
    expect((await cluster.statusAll({ filter: ['pinned'] })).map((status) => status.cid)).to.include(cid)
    expect(await cluster.statusAll({ filter: ['pin_error'] })).to.deep.equal([])
    expect((await cluster.unpin(cid)).cid).to.equal(cid)
    expect(await cluster.info()).to.include({ id: self, version: await cluster.version() })
    expect((await cluster.peerList()).map(({ id }) => id)).to.deep.equal([self])
    expect(await cluster.metricNames()).to.include('freespace')
  })
})
