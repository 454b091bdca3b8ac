import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { startDnsServer } from '../../../helpers/content/dns-server.ts'
import { block, startSource, writeTree } from '../../../helpers/content/gateway.ts'
import { ALL_RIGHTS, startForClients } from '../../../helpers/content/ipfs-clients.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'

/** What Kubo makes of "hello world\n", of an empty file and of an empty directory. */
const HELLO = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'
const EMPTY = 'QmbFMke1KXqnYyBBWxB74N4c5SBnJMVAiMNRcGu6x1AwQH'
const EMPTY_DIRECTORY = 'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn'
const EVERY_STATUS = 'status=queued,pinning,pinned,failed'

function form(name, content, type = '') {
  const body = new FormData()
  body.append('file', new Blob([content], { type }), name)
  return body
}

describe('the APIs of other IPFS programs', () => {
  let stage, node, source, dns, ann, bob, app
  async function send(token, method, url, body = undefined) {
    const isJson = body !== undefined && !(body instanceof FormData)
    const headers = { authorization: `Bearer ${token}`, ...(isJson && { 'content-type': 'application/json' }) }
    const response = await fetch(url, { method, headers, body: isJson ? JSON.stringify(body) : body })
    const text = await response.text()
    return { status: response.status, text, ...(text.startsWith('{') && { json: JSON.parse(text.split('\n')[0]) }) }
  }
  const pins = (token, method, rest = '', body = undefined) =>
    send(token, method, `${node.url}/pinning/pins${rest}`, body)
  const rpc = (token, rest, body = undefined) => send(token, 'POST', `${node.url}/api/v0/${rest}`, body)
  const isPinned = async (cid) => (await stage.kairos('one', ['pin', 'ls', cid])).code === 0
  const newCid = async (text) => String((await block(text)).cid)

  before(async () => {
    ;[stage, source] = [await Stage.open(), await startSource()]
    dns = await startDnsServer(new Map([['site.test', [`dnslink=/ipfs/${HELLO}/docs`]]]))
    node = await startForClients(stage, { KAIROS_IPFS_GATEWAYS: source.url, KAIROS_IPFS_RESOLVERS: dns.address })
    ann = await node.token('ann', 'pin.read:requests', 'pin.write:requests')
    bob = await node.token('bob', 'pin.read', 'pin.write', 'pin.outside')
    app = await node.token('app', ...ALL_RIGHTS)
  })
  after(() => stage.close().finally(() => [source, dns].forEach((server) => server.close())))

  it('keeps a CID until its last request and the owner have released it, and hides requests from other holders', async () => {
    const cid = (await rpc(app, 'add', form('a', 'shared'))).json.Hash
    const made = await Promise.all([ann, ann, bob].map((token) => pins(token, 'POST', '', { cid, name: 'secret' })))
    const [first, second, bobs] = made.map(({ json }) => `/${json.requestid}`)
    expect(made.map(({ status, json }) => [status, json.pin.cid])).to.deep.equal(made.map(() => [202, cid]))
    expect((await pins(ann, 'GET')).json.count).to.equal(2)
    for (const method of ['GET', 'DELETE'])
      expect((await pins(bob, method, first)).json.error.reason).to.equal('NOT_FOUND')
    expect((await pins(bob, 'POST', first, { cid })).status).to.equal(404)
    expect((await send(ann, 'GET', `${node.url}/api/v1/pins`)).status).to.equal(403)
    await node.did('pin', 'rm', cid)
    await pins(bob, 'DELETE', bobs)
    expect((await pins(ann, 'GET', second)).json.status).to.equal('pinned')
    await Promise.all([first, second].map((id) => pins(ann, 'DELETE', id)))
    expect(await isPinned(cid)).to.equal(false)
  })

  it('asks an outside source only for a holder with the right pin.outside', async () => {
    const [hidden, wanted] = [await block('not asked for'), await block('asked for')]
    for (const one of [hidden, wanted]) source.offer(one)
    const anns = (await pins(ann, 'POST', '', { cid: String(hidden.cid) })).json
    const bobs = (await pins(bob, 'POST', '', { cid: String(wanted.cid) })).json
    await eventually(
      'it is pinned',
      async () => (await pins(bob, 'GET', `/${bobs.requestid}`)).json.status === 'pinned',
    )
    const { status, info } = (await pins(ann, 'GET', `/${anns.requestid}`)).json
    expect([status, source.asked.join()]).to.satisfy(([now, asked]) => now === 'queued' && !asked.includes(hidden.cid))
    expect(info.status_details).to.include('The mesh is private')
    await node.did('pin', 'rm', String(hidden.cid), '--all-claims')
    expect((await pins(ann, 'GET', '?status=failed')).json.count).to.equal(1)
    expect((await pins(ann, 'DELETE', `/${anns.requestid}`)).status).to.equal(202)
  })

  it('pages through concurrent requests, filters them, and replaces one in a single step', async () => {
    const cids = await Promise.all(['a', 'b', 'c', 'd', 'e'].map(newCid))
    const made = await Promise.all(
      cids.map((cid, at) => pins(ann, 'POST', '', { cid, name: `Photo ${at}`, meta: { at: `${at}` } })),
    )
    const first = (await pins(ann, 'GET', `?${EVERY_STATUS}&limit=3`)).json
    const rest = (await pins(ann, 'GET', `?${EVERY_STATUS}&before=${first.results[2].created}`)).json
    expect([...first.results, ...rest.results].map(({ pin }) => pin.cid)).to.have.members(cids)
    for (const [query, count] of [
      ['', 0],
      ['name=photo+1', 0],
      ['name=OTO&match=ipartial', 5],
      ['meta={"at":"2"}', 1],
      [`cid=${cids.slice(3)}`, 2],
    ])
      expect((await pins(ann, 'GET', `?${query}`)).json.count, query).to.equal(count)
    const replaced = await pins(ann, 'POST', `/${made[0].json.requestid}`, { cid: await newCid('f') })
    expect([await isPinned(cids[0]), await isPinned(replaced.json.pin.cid)]).to.deep.equal([false, true])
    for (const body of [{ cid: 'nonsense' }, { cid: cids[0], meta: { long: 'x'.repeat(4000) } }, {}])
      expect((await pins(ann, 'POST', '', body)).json.error.reason).to.equal('BAD_REQUEST')
  })

  it('makes Kubo’s default CIDs, through the RPC and with `kairos add --cid-version 0`', async () => {
    expect((await rpc(app, 'add', form('a%20b', 'hello world\n'))).json).to.deep.equal({
      Name: 'a b',
      Hash: HELLO,
      Size: '20',
    })
    expect((await rpc(app, 'add', form('d', '', 'application/x-directory'))).json.Hash).to.equal(EMPTY_DIRECTORY)
    expect([await isPinned(HELLO), (await rpc(app, `cat?arg=/ipfs/${HELLO}&offset=6`)).text]).to.deep.equal([
      true,
      'world\n',
    ])
    const root = await writeTree(stage.path('files'), { hello: 'hello world\n', empty: '' })
    for (const more of [[], ['--only-hash']])
      expect(await node.did('add', '-r', root, '--cid-version', '0', ...more))
        .to.include(HELLO)
        .and.include(EMPTY)
    expect((await stage.kairos('one', ['add', root, '-r', '--chunker', 'rabin'])).stderr).to.include('size-BYTES')
  })

  it('holds Kubo’s commands to the rights of the token, and refuses what it cannot do', async () => {
    const adder = await node.token('adder', 'content.add', `content.read:${HELLO}`)
    expect((await rpc(adder, 'add?pin=false', form('a', 'other'))).status).to.equal(200)
    expect((await rpc(adder, `block/stat?arg=/ipfs/${HELLO}`)).json.Size).to.equal(20)
    for (const command of [
      'add',
      'block/put?pin=true',
      `cat?arg=${EMPTY}`,
      `block/get?arg=${EMPTY}`,
      `ls?arg=${EMPTY}`,
      `dag/get?arg=${EMPTY}`,
      `dag/stat?arg=${HELLO}&arg=${EMPTY}`,
      `refs?arg=${HELLO}&arg=${EMPTY}`,
      'swarm/peers',
      `pin/rm?arg=${HELLO}`,
      'repo/gc',
    ])
      expect((await rpc(adder, command, form('a', 'other'))).status, command).to.equal(403)
    expect((await rpc('wrong', 'version')).json).to.include({ Type: 'error', Code: 0 })
    expect((await rpc(app, 'swarm/connect')).json.Message).to.include('kairos peer connect')
    expect((await rpc(app, 'swarm/peers')).json).to.deep.equal({ Peers: [] })
    expect((await rpc(app, 'add?trickle=true', form('a', 'b'))).json.Message).to.include('trickle')
    expect((await rpc(app, 'add', form('a%2F..%2Fb', 'b'))).json.Message).to.include('..')
    expect((await rpc(app, 'block/put', form('a', Buffer.alloc(2 ** 21 + 1)))).json.Message).to.include('limit')
  })

  it('resolves a DNSLink for a caller who may read names', async () => {
    expect((await rpc(ann, 'name/resolve?arg=site.test')).status).to.equal(403)
    expect(dns.asked).to.deep.equal([])
    expect((await rpc(app, 'name/resolve?arg=/ipns/site.test/a')).json.Path).to.equal(`/ipfs/${HELLO}/docs/a`)
    expect((await rpc(app, 'name/resolve?arg=none.test')).json.Message).to.include('_dnslink.none.test')
  })

  it('serves Cluster’s API on its own port, under the same rights', async () => {
    const ask = (token, method, path, body = undefined) => send(token, method, `${node.clusterUrl}/${path}`, body)
    const { cid } = (await ask(app, 'POST', 'add?name=n&meta-a=b&expire-in=1h30m', form('a', 'clustered'))).json
    const pin = (await ask(app, 'GET', `allocations/${cid}`)).json
    expect(pin).to.deep.include({ cid, name: 'n', metadata: { a: 'b' } })
    expect(Date.parse(pin.expire_at) - Date.parse(pin.timestamp)).to.be.closeTo(5_400_000, 120_000)
    for (const list of ['pins?filter=pinned', 'allocations'])
      expect((await ask(app, 'GET', list)).text).to.include(`"${cid}"`)
    expect((await ask(ann, 'DELETE', `pins/${cid}`)).json.code).to.equal(403)
    expect((await ask('wrong', 'GET', 'pins')).json.code).to.equal(401)
    await ask(app, 'DELETE', `pins/ipfs/${cid}`)
    expect(Object.values((await ask(app, 'GET', `pins/${cid}`)).json.peer_map)[0].status).to.equal('unpinned')
  })

  it('honours or refuses the options that change what is stored or removed', async () => {
    const cluster = (method, path, body = undefined) => send(app, method, `${node.clusterUrl}/${path}`, body)
    const cid = (await rpc(app, 'add', form('a', 'options'))).json.Hash
    const allocation = async (of = cid) => (await cluster('GET', `allocations/${of}`)).json
    expect((await rpc(app, `pin/rm?arg=${cid}&recursive=false`)).json.Message).to.include('pinned recursively')
    for (const command of [`pin/rm?arg=${cid}&r=false`, 'add?n=true', 'add?trickle', 'add?w=true'])
      expect((await rpc(app, command, form('a', 'b'))).status, command).to.equal(400)
    for (const path of [
      `pins/${cid}?mode=direct`,
      `pins/${cid}?shard=true`,
      'add?mode=direct',
      `add?pin-update=${cid}`,
    ])
      expect((await cluster('POST', path, form('a', 'b'))).status, path).to.equal(400)
    await cluster('POST', `pins/${cid}?expire-in=1h&origins=/ip4/127.0.0.1/tcp/1&shard-size=100`)
    const next = (await rpc(app, 'add?pin=false&fast-provide-root=true', form('a', 'next'))).json.Hash
    await cluster('POST', `pins/${next}?pin-update=${cid}`)
    expect((await allocation(next)).expire_at).to.equal((await allocation()).expire_at)
    await rpc(app, `pin/rm?arg=${cid}`)
    await rpc(app, `pin/add?arg=${cid}&recursive=false`)
    expect((await rpc(app, `pin/rm?arg=${cid}&recursive=false`)).status).to.equal(200)
    await cluster('POST', `pins/${cid}?mode=direct`)
    await cluster('POST', `pins/${cid}`)
    expect((await allocation()).mode).to.equal('recursive')
  })

  it("lets no token end another holder's claim, and reports no removal that did not happen", async () => {
    const cid = (await rpc(app, 'add?pin=false', form('a', 'requested'))).json.Hash
    const { requestid } = (await pins(ann, 'POST', '', { cid })).json
    expect((await send(bob, 'POST', `${node.url}/api/v1/pins/rm`, { path: cid, allClaims: true })).status).to.equal(403)
    expect((await rpc(bob, `pin/rm?arg=${cid}`)).json.Message).to.include('claimed by: token')
    expect((await send(bob, 'DELETE', `${node.clusterUrl}/pins/${cid}`)).status).to.equal(404)
    expect(await isPinned(cid)).to.equal(true)
    await pins(ann, 'DELETE', `/${requestid}`)
  })

  inFull.it('keeps requests over a restart', async () => {
    const listed = async () =>
      (await pins(ann, 'GET', `?${EVERY_STATUS}`)).json.results.map(({ requestid }) => requestid)
    const before = await listed()
    await node.restart()
    expect(await listed())
      .to.deep.equal(before)
      .and.have.length(5)
  })
})

inFull.describe('pinning requests in a cell of three', () => {
  let cell
  before(async () => (cell = await RealCell.of(3)))
  after(() => cell.close())

  it('are copied to other members, and outlive the node that took them', async () => {
    const read = async (name, file) => (await readFile(cell.stage.path(name, file), 'utf8')).trim()
    const ask = async (name, method, path, body = undefined) => {
      const headers = { authorization: `Bearer ${await read(name, 'api.token')}` }
      if (typeof body === 'string') headers['content-type'] = 'application/json'
      return fetch(`${await read(name, 'api')}${path}`, { method, headers, body })
    }
    const { Hash: cid } = await (await ask('b', 'POST', '/api/v0/add?pin=false', form('a', 'on b only'))).json()
    const { requestid } = await (await ask('a', 'POST', '/pinning/pins', JSON.stringify({ cid }))).json()
    const path = `/pinning/pins/${requestid}`
    await eventually('it is pinned', async () => (await (await ask('c', 'GET', path)).json()).status === 'pinned')
    await cell.end('a')
    await eventually('the others answer', async () => (await ask('b', 'GET', path)).status === 200)
    expect((await ask('b', 'DELETE', path)).status).to.equal(202)
    expect((await ask('c', 'GET', path)).status).to.equal(404)
  })
})
