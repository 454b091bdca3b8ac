import { randomBytes } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { createIPNSRecord, marshalIPNSRecord } from 'ipns'
import { base36 } from 'multiformats/bases/base36'
import { base58btc } from 'multiformats/bases/base58'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import {
  ask,
  block,
  carOf,
  cidsInCar,
  directory,
  startGateway,
  startSource,
  writeTree,
} from '../../../helpers/content/gateway.ts'
import { freePort } from '../../../helpers/ports.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'
import { pinnedOnlyIfAsked } from '../../../helpers/content/add-flags.ts'

const LARGE = randomBytes(2.5 * 2 ** 20)
const SITE = {
  'index.html': '<h1>home</h1>',
  '404.html': 'lost',
  'large.bin': LARGE,
  'docs/<b> & ü.txt': 'odd name',
  'docs/plain': 'some text',
  _redirects: '/old/:name /docs/:name 302\n/app/* /index.html 200\n/* /404.html 404\n',
}

describe('the gateway of a cell', () => {
  let stage, liar, source, port, otherPort, other, site, unknown
  const did = async (...args) => (await stage.did('one', args)).trim()
  const add = async (text, ...flags) =>
    (await stage.did('one', ['add', '-Q', '-', ...pinnedOnlyIfAsked(flags)], { input: text })).trim()
  const get = (path, headers, method) => ask(port, path, headers, method)
  const onSite = (path, label = `${site}.ipfs`) => get(path, { host: `${label}.localhost:${port}` })
  const runOther = () => stage.run('two', { KAIROS_SIGNAL_SOURCE: 'none', KAIROS_GATEWAY_PORT: String(otherPort) })
  const status = (cid) => stage.json('two', ['pin', 'status', String(cid)])

  async function expectError(args, input, text) {
    expect((await stage.kairos('one', args, { input })).stderr).to.include(text)
  }

  /** Compares every kind of answer with that for a CID which nobody has. */
  async function expectHidden(cid, at = port) {
    const paths = ['/ipfs/#', '/ipfs/#/a', '/ipfs/#?format=raw', '/ipfs/#?format=car', '/routing/v1/providers/#']
    for (const path of paths)
      for (const [headers, method] of [
        [{}],
        [{}, 'HEAD'],
        [{ 'if-none-match': '*' }],
        [{ 'cache-control': 'only-if-cached' }],
      ]) {
        const answer = await ask(at, path.replace('#', cid), headers, method)
        expect(answer.status, path).to.equal('cache-control' in headers && path.startsWith('/ipfs/') ? 412 : 404)
        expect(answer).to.deep.equal(await ask(at, path.replace('#', unknown), headers, method))
      }
  }

  /** Calls the API with a new token that has these rights. */
  async function withToken(name, ...rights) {
    const token = await did('token', 'create', name, ...rights.flatMap((right) => ['--allow', right]), '-q')
    const api = (await readFile(stage.path('one', 'api'), 'utf8')).trim()
    return {
      post: (path, body, headers = {}) =>
        fetch(new URL(path, api), { method: 'POST', body, headers: { authorization: `Bearer ${token}`, ...headers } }),
      run: (...args) => stage.kairos('one', ['--token', token, ...args]),
    }
  }

  before(async () => {
    stage = await Stage.open()
    ;[liar, source, otherPort] = [await startSource(), await startSource(), await freePort()]
    ;({ port } = await startGateway(stage, 'one', { KAIROS_IPFS_GATEWAYS: `${liar.url},${source.url}` }))
    await stage.did('two', ['join', await did('invite', '--role', 'full', '-q'), '--name', 'two', '--profile', 'test'])
    other = await runOther()
    await eventually('two votes', async () =>
      /two.* voter +voter/.test((await stage.kairos('two', ['members', 'ls'])).stdout),
    )
    site = await did('add', '-rQ', await writeTree(stage.path('site'), SITE), '--pin', '--public')
    unknown = String((await block('nobody has this')).cid)
  })
  after(async () => {
    await stage.close()
    for (const one of [liar, source]) one.close()
  })

  it('serves a public file at once, in a sandbox, with ranges and an ETag', async () => {
    const page = await get(`/ipfs/${site}/index.html`)
    expect(page.text).to.equal('<h1>home</h1>')
    expect(page.headers).to.include({
      'content-type': 'text/html',
      'content-security-policy': 'sandbox',
      'x-content-type-options': 'nosniff',
      'access-control-allow-origin': '*',
      'cache-control': 'public, max-age=29030400, immutable',
    })
    expect((await get(`/ipfs/${site}/index.html`, { 'if-none-match': page.headers.etag })).status).to.equal(304)
    const odd = (await get(`/ipfs/${site}/docs/${encodeURIComponent('<b> & ü.txt')}`)).headers
    expect(odd)
      .to.include({ 'ipfs-uri': `ipfs://${site}/docs/%3Cb%3E%20%26%20%C3%BC.txt` })
      .and.not.have.property('x-ipfs-path')
    expect(odd['access-control-expose-headers']).to.include('Ipfs-Uri')
    expect((await get(`/ipfs/${site}/`)).headers).to.include({
      'ipfs-uri': `ipfs://${site}/`,
      'x-ipfs-path': `/ipfs/${site}`,
    })
    expect((await get(`/ipfs/${site}/large.bin`)).body.equals(LARGE)).to.equal(true)
    const part = await get(`/ipfs/${site}/large.bin`, { range: 'bytes=1048570-1048580' })
    expect([part.status, part.body]).to.deep.equal([206, LARGE.subarray(1_048_570, 1_048_581)])
    expect((await get(`/ipfs/${site}/index.html`, { range: 'bytes=99-' })).status).to.equal(416)
    expect((await get(`/ipfs/${site}/docs/plain`)).headers['content-type']).to.match(/^text\/plain/)
    expect(await get('/ipfs/bafkqaaa')).to.include({ status: 200, text: '' })
  })

  it('lists a directory with escaped names', async () => {
    expect((await get(`/ipfs/${site}/docs?a=1`)).headers.location).to.equal(`/ipfs/${site}/docs/?a=1`)
    const { text } = await get(`/ipfs/${site}/docs/`)
    expect(text).to.include('&#60;b&#62; &#38; ü.txt').and.not.include('<b>')
    expect((await get(/href="([^"?]+%3C[^"]+)"/.exec(text)[1])).text).to.equal('odd name')
    const own = await onSite('/docs/')
    expect(own.text).to.include('<a href="/docs/plain">').and.include(`"//localhost:${port}/ipfs/${site}/docs"`)
    expect(own.headers['cache-control']).not.to.include('immutable')
    expect((await get(`/ipfs/${site}/`)).headers.etag).to.equal(`"${site}"`)
  })

  it('sends tar archives that stay within their root, and DAG-JSON as it is', async () => {
    const file = await block('{"a": 1}')
    const unsafe = await directory({ '../file': file })
    const safe = await directory({ below: unsafe })
    const document = await block(`{"safe":{"/":"${safe.cid}"}}`, 0x0129)
    await add(carOf([document, safe, unsafe, file]), '--car', '--pin', '--public')
    const json = await get(`/ipfs/${document.cid}?format=dag-json`)
    expect([json.headers['content-type'], json.body]).to.deep.equal(['application/vnd.ipld.dag-json', document.bytes])
    const tar = await get(`/ipfs/${document.cid}/safe?format=tar`)
    expect(tar.text).to.include(`${safe.cid}/file\0`).and.include('{"a": 1}').and.not.include('..')
    expect((await get(`/ipfs/${unsafe.cid}?format=tar`)).status).to.equal(502)
    expect((await get(`/ipfs/${file.cid}`)).headers['content-type']).to.equal('application/json')
  })

  it('sends the blocks of the path and of the scope as a CAR', async () => {
    const car = async (query) => cidsInCar((await get(`/ipfs/${site}/large.bin?format=car&${query}`)).body)
    const all = await car('dag-scope=all')
    expect(all).to.have.length(5)
    expect(all[0]).to.equal(site)
    expect(await car('dag-scope=block')).to.deep.equal(all.slice(0, 2))
    expect(await car('entity-bytes=1048576:1048577')).to.deep.equal([...all.slice(0, 2), all[3]])
    expect(await car('entity-bytes=-1:*')).to.deep.equal([...all.slice(0, 2), all[4]])
    expect((await get(`/ipfs/${all[4]}?format=raw`)).body.equals(LARGE.subarray(2 * 2 ** 20))).to.equal(true)
  })

  it('gives each site its own origin, and applies _redirects only there', async () => {
    const url = `http://${site}.ipfs.localhost:${port}/`
    expect(await did('gateway', 'url', site)).to.equal(url)
    expect((await get(`/ipfs/${CID.parse(site).toV0()}`, { host: `localhost:${port}` })).headers.location).to.equal(url)
    expect((await onSite('/')).headers).not.to.have.property('content-security-policy')
    expect((await onSite('/old/plain?x=1')).headers.location).to.equal('/docs/plain?x=1')
    expect(await onSite('/app/deep/link')).to.include({ status: 200, text: '<h1>home</h1>' })
    expect(await onSite('/nothing')).to.include({ status: 404, text: 'lost' })
    expect((await get(`/ipfs/${site}/app/x`)).text).to.include('no link named')
  })

  it('refuses malformed requests, unknown hosts and the routes of the API', async () => {
    const file = `/ipfs/${site}/index.html`
    for (const [code, ...request] of [
      [400, '/ipfs/nonsense'],
      [400, '/ipns/example.com'],
      [400, `${file}?format=car&dag-scope=some`],
      [400, `${file}?format=car&entity-bytes=9:1`],
      [400, file, { range: 'bytes=x' }],
      [400, `/ipfs/${site}/%zz`],
      [400, `/ipfs/${site}${'/a'.repeat(65)}`],
      [414, `/ipfs/${site}/${'a'.repeat(4096)}`],
      [406, `${file}?format=dag-json`],
      [405, file, {}, 'POST'],
      [421, file, { host: 'rebound.example' }],
      [404, '/api/v1/status'],
    ])
      expect((await get(...request)).status, JSON.stringify(request)).to.equal(code)
  })

  it('gives the same 404 for private content, held or not, by root and by inner block', async () => {
    const root = await did('add', '-rQ', await writeTree(stage.path('private'), { a: 'private a' }), '--pin', '--wait')
    await expectHidden(root)
    await expectHidden(String((await block('private a')).cid))
    expect((await stage.kairos('one', ['gateway', 'url', root])).stderr).to.include('E_NOT_PUBLIC')
  })

  it('stops serving a pin at once, except for blocks that another public pin contains', async () => {
    const tree = await writeTree(stage.path('brief'), { a: 'brief', shared: 'some text' })
    const inner = String((await block('brief')).cid)
    for (const end of [['add', '--no-public'], ['rm']]) {
      const root = await did('add', '-rQ', tree, '--pin', '--public')
      expect((await get(`/ipfs/${inner}`)).text).to.equal('brief')
      await did('pin', ...end, root)
      await expectHidden(inner)
      await did('pin', 'add', root)
      await expectHidden(root)
      expect((await get(`/ipfs/${(await block('some text')).cid}`)).status).to.equal(200)
    }
  })

  it('needs the rights pin.public and pin.outside', async () => {
    const token = await did(
      'token',
      'create',
      'app',
      '--allow',
      'pin.write',
      '--allow',
      'content.add',
      '--for',
      '1h',
      '-q',
    )
    const api = (await readFile(stage.path('one', 'api'), 'utf8')).trim()
    for (const args of [
      ['pin', 'add', site, '--no-public'],
      ['pin', 'add', unknown, '--outside'],
      ['add', '-', '--pin', '--public'],
    ]) {
      const { code, stderr } = await stage.kairos('one', ['--api', api, '--token', token, ...args], { input: 'x' })
      expect(code, stderr).to.equal(8)
      expect(stderr).to.match(/pin\.(public|outside)/)
    }
  })

  it('serves a published name at one address while its content is public', async () => {
    await did('name', 'set', 'front', await add('first version'))
    const address = (await did('name', 'publish', 'front')).slice(6)
    expect((await get(`/ipns/${address}`)).status).to.equal(404)
    expect((await get(`/routing/v1/ipns/${address}`)).status).to.equal(404)
    await did('pin', 'add', '@front', '--follow', '--public')
    expect(await did('gateway', 'url', '@front')).to.equal(`http://${address}.ipns.localhost:${port}/`)
    expect((await onSite('/', `${address}.ipns`)).text).to.equal('first version')
    expect((await get(`/routing/v1/ipns/${address}`)).body).to.deep.equal(
      (await get(`/ipns/${address}?format=ipns-record`)).body,
    )
    const { multihash } = CID.parse(address, base36)
    const byPeerId = await get(`/ipns/${base58btc.baseEncode(multihash.bytes)}/a?b`)
    expect([byPeerId.status, byPeerId.headers.location]).to.deep.equal([302, `/ipns/${address}/a?b`])
    const byOldCodec = await onSite('/', `${CID.createV1(0x70, multihash).toString(base36)}.ipns`)
    expect(byOldCodec.headers.location).to.equal(`http://${address}.ipns.localhost:${port}/`)
    await did('name', 'set', 'front', await add('second version'))
    const seen = new Set()
    await eventually('the new version is served', async () =>
      seen.add((await get(`/ipns/${address}`)).text).has('second version'),
    )
    expect(['first version', 'second version']).to.include.members([...seen])
  })

  it('names only itself as the provider of public content', async () => {
    const { Providers } = JSON.parse((await get(`/routing/v1/providers/${site}`)).text)
    expect(Providers.map(({ Addrs }) => Addrs)).to.deep.equal([[`/ip4/127.0.0.1/tcp/${port}/http`]])
    expect(Providers[0].ID).not.to.equal(await did('id', '-q'))
  })

  it('pins from outside past a lying source, and every member serves the result', async () => {
    const file = await block('from outside')
    const root = await directory({ file })
    liar.offer(root, { ...file, bytes: Buffer.from('a lie') })
    source.offer(root, file)
    const said = await did('pin', 'add', `ipfs://${root.cid}`, '--outside', '--public', '--wait')
    expect(said)
      .to.include(`1 block from ${source.name}`)
      .and.match(new RegExp(`${liar.name}.*do not match the hash`))
    expect((await get(`/ipfs/${root.cid}/file`)).text).to.equal('from outside')
    expect(await status(root.cid)).to.include({ pinned: 2, public: true })
    expect((await ask(otherPort, `/ipfs/${file.cid}`)).text).to.equal('from outside')
  })

  it('does not publish a private block to which outside content links', async () => {
    const secret = { cid: CID.parse(await add('a secret', '--pin')) }
    const file = await block('bait')
    const inner = await directory({ secret })
    const root = await directory({ file, inner })
    source.offer(root, file, inner)
    await did('pin', 'add', `${root.cid}`, '--outside', '--public', '--wait')
    await did('pin', 'add', `${root.cid}`, '--public')
    await expectError(['pin', 'add', `${root.cid}/inner/secret`, '--public'], '', 'came from outside')
    await did('name', 'set', 'part', `${inner.cid}`)
    for (const what of [[`${root.cid}/inner`], [`${inner.cid}`], ['@part', '--follow']])
      expect((await stage.kairos('two', ['pin', 'add', ...what, '--public'])).stderr).to.include('came from outside')
    await stage.did('two', ['pin', 'add', `${site}/docs`, '--public'])
    // The leader steps through the followed names in order, so it has looked at the first when the second has moved.
    for (const name of ['own-1', 'own-2']) {
      await did('name', 'set', name, site)
      await did('pin', 'add', `@${name}`, '--follow', '--public')
    }
    await did('name', 'set', 'own-1', `${inner.cid}`)
    const later = await add('a later version')
    await did('name', 'set', 'own-2', later)
    await eventually('the second name has moved', async () => (await get(`/ipfs/${later}`)).status === 200)
    await expectError(['add', '--car', '-', '--pin', '--public'], carOf([inner]), 'E_CAR_INCOMPLETE')
    expect((await status(root.cid)).outside.withheld).to.deep.equal([String(secret.cid)])
    for (const at of [port, otherPort]) await expectHidden(String(secret.cid), at)
    expect((await get(`/ipfs/${root.cid}/file`)).text).to.equal('bait')
    expect(await get(`/ipfs/${root.cid}/inner/secret`)).to.deep.equal(await get(`/ipfs/${unknown}`))
    expect(await get(`/ipfs/${root.cid}?format=car`).catch(({ code }) => code)).to.equal('ECONNRESET')
  })

  it('does not publish an archive that links to private content, but one that is complete', async () => {
    const secret = { cid: CID.parse(await add('behind an archive', '--pin')) }
    const inner = await directory({ secret })
    const root = await directory({ inner })
    await add(carOf([root, inner]), '--car', '--pin')
    const file = await block('in a complete archive')
    const [complete, stowaway] = [await directory({ file }), await directory({ other: secret })]
    await add(carOf([complete, file, stowaway]), '--car')
    for (const { cid } of [root, inner, stowaway])
      expect((await stage.kairos('two', ['pin', 'add', `${cid}`, '--public'])).stderr).to.include('incomplete archive')
    await expectHidden(String(secret.cid))
    await add(carOf([complete, file]), '--car')
    await did('pin', 'add', `${complete.cid}`, '--public')
    expect((await get(`/ipfs/${complete.cid}/file`)).text).to.equal('in a complete archive')
  })

  it('ends a publication with the owner’s claim, and lets no other claim or token extend it', async () => {
    const { post, run } = await withToken('laptop', 'pin.read', 'pin.write')
    const root = await did('add', '--no-pin', '-rQ', await writeTree(stage.path('top'), { a: 'below a direct pin' }))
    await did('pin', 'add', root, '--mode', 'direct', '--for', '1h', '--public')
    const request = await post('/pinning/pins', JSON.stringify({ cid: root }), { 'content-type': 'application/json' })
    expect(request.status).to.equal(202)
    for (const terms of [
      ['--mode', 'recursive'],
      ['--for', '2h'],
    ])
      expect((await run('pin', 'add', root, ...terms)).stderr).to.include('pin.public')
    await expectError(['pin', 'add', root, '--mode', 'recursive'], '', 'only the root block')
    expect([(await get(`/ipfs/${root}?format=raw`)).status, (await get(`/ipfs/${root}/a`)).status]).to.eql([200, 404])
    await did('pin', 'add', root, '--mode', 'recursive', '--public')
    expect((await get(`/ipfs/${root}/a`)).status).to.equal(200)
    await did('pin', 'rm', root)
    await expectHidden(root)
    await did('pin', 'add', root)
    await expectHidden(root)
  })

  it('stops serving a public claim that expires while another claim keeps the content', async () => {
    const cid = await add('public for a moment')
    await did('name', 'set', 'keeper', cid)
    await did('pin', 'add', '@keeper', '--follow')
    await did('pin', 'add', cid, '--for', '1h', '--public')
    expect((await get(`/ipfs/${cid}`)).status).to.equal(200)
    await did('pin', 'add', cid, '--for', '1s')
    await eventually('it is private', async () => (await get(`/ipfs/${cid}`)).status === 404)
    await expectHidden(cid)
    expect(await did('pin', 'ls')).to.include(cid)
  })

  it('publishes an uploaded or inlined directory only when the owner confirms it', async () => {
    const { post, run } = await withToken('guest', 'content.add', 'pin.write', 'pin.public')
    const secret = { cid: CID.parse(await add('behind a block', '--pin')) }
    const [uploaded, inFile] = [await directory({ secret }), await directory({ other: secret })]
    const form = new FormData()
    form.set('file', new Blob([uploaded.bytes]))
    expect((await post('/api/v0/block/put?cid-codec=dag-pb', form)).status).to.equal(200)
    await add(inFile.bytes)
    const inline = CID.createV1(0x70, identity.digest(uploaded.bytes))
    for (const path of [uploaded.cid, inFile.cid, inline, `${inline}/secret`])
      await expectError(['pin', 'add', `${path}`, '--public'], '', '--confirm-public')
    expect((await run('pin', 'add', `${uploaded.cid}`, '--confirm-public')).stderr).to.include('only the owner')
    await did('name', 'set', 'shop', site)
    await did('pin', 'add', '@shop', '--follow', '--public')
    const address = await did('name', 'publish', 'shop')
    await expectError(['name', 'set', 'shop', `${uploaded.cid}/secret`], '', 'could expose private content')
    const set = await stage.kairos('two', ['name', 'set', 'shop', `${uploaded.cid}`])
    expect([set.code, set.stderr.includes('keeps its old version')]).to.deep.equal([0, true])
    await eventually('the leader warns', async () => {
      const said = await Promise.all(['one', 'two'].map((node) => stage.kairos(node, ['doctor', '--all'])))
      return said.some(({ stdout }) => /keeps its old version|more names are held back/.test(stdout))
    })
    expect((await get(`${address}/index.html`)).text).to.equal('<h1>home</h1>')
    await expectHidden(String(secret.cid))
    await did('pin', 'add', '@shop', '--follow', '--confirm-public')
    await eventually('it is served', async () => (await get(`${address}/secret`)).text === 'behind a block')
  })

  it('needs name.read for a name in the commands of Kubo', async () => {
    const { post } = await withToken('reader', 'content.read', 'pin.read', 'pin.write', 'name.read:shop')
    for (const command of ['block/get', 'block/stat', 'resolve', 'dag/resolve', 'pin/ls', 'pin/add', 'pin/rm', 'cat'])
      expect((await post(`/api/v0/${command}?arg=@front`)).status, command).to.equal(403)
    expect((await post('/api/v0/resolve?arg=@shop')).status).to.equal(200)
  })

  it('needs pin.public to point a publicly followed name at private content', async () => {
    const token = await did('token', 'create', 'editor', '--allow', 'name.set', '-q')
    const set = (name, cid) => stage.kairos('one', ['--token', token, 'name', 'set', name, cid])
    const secret = await add('not for the front page', '--pin')
    const { code, stderr } = await set('front', secret)
    expect([code, stderr.includes('pin.public')]).to.deep.equal([8, true])
    expect([(await set('draft', secret)).code, (await set('front', site)).code]).to.deep.equal([0, 0])
    await expectHidden(secret)
  })

  it('asks no source for content that the mesh has, and does not publish it as outside content', async () => {
    const cid = await add('held in the mesh', '--pin')
    await did('pin', 'add', cid, '--outside', '--public', '--wait')
    expect([...liar.asked, ...source.asked].join())
      .not.to.include(cid)
      .and.not.include(unknown)
    await expectHidden(cid)
  })

  it('serves public pins after a restore once they are confirmed, and counts no restored block as built', async () => {
    const secret = { cid: CID.parse(await add('behind a restored block', '--pin')) }
    const foreign = await directory({ secret })
    await add(foreign.bytes, '--pin')
    await did('backup', '--no-secrets', '-o', stage.path('one.backup'))
    await stage.did('restored', ['restore', stage.path('one.backup')])
    const at = await freePort()
    const node = await stage.run('restored', { KAIROS_SIGNAL_SOURCE: 'none', KAIROS_GATEWAY_PORT: String(at) })
    await expectHidden(site, at)
    await stage.did('restored', ['share', 'confirm'])
    await eventually('the site is served', async () => (await ask(at, `/ipfs/${site}/`)).status === 200)
    const { stderr } = await stage.kairos('restored', ['pin', 'add', `${foreign.cid}`, '--public'])
    expect(stderr).to.include('--confirm-public').and.include('add the files again')
    await expectHidden(String(secret.cid), at)
    await node.stop()
  })

  it('refuses content over --max-size, and a node without sources refuses --outside', async () => {
    const file = await block(randomBytes(5000))
    source.offer(file)
    await expectError(['pin', 'add', `${file.cid}`, '--outside', '--max-size', '1KiB', '--wait'], '', 'E_DAG_TOO_LARGE')
    expect((await stage.kairos('two', ['pin', 'add', unknown, '--outside'])).stderr).to.include('E_NO_SOURCES')
  })

  it('follows an outside IPNS name, and keeps its version when the name moves to private content', async () => {
    const key = await generateKeyPair('Ed25519')
    const ipns = `/ipns/${key.publicKey.toCID().toString(base36)}`
    const point = async (cid, sequence) =>
      source.answers.set(ipns, marshalIPNSRecord(await createIPNSRecord(key, `/ipfs/${cid}`, sequence, 3_600_000)))
    const first = await block('their first version')
    source.offer(first)
    liar.answers.set(ipns, 'no record')
    await point(first.cid, 1)
    await did('name', 'import', ipns, 'theirs', '--outside')
    await did('pin', 'add', '@theirs', '--follow', '--outside', '--public')
    await eventually('it is served', async () => (await get(ipns)).text === 'their first version')
    const secret = await add('the target of a hostile name', '--pin')
    await point(secret, 2)
    await did('name', 'import', ipns, 'theirs', '--outside')
    await eventually('the fetch has ended', async () => (await status(secret)).outside?.state === 'done')
    await expectError(['pin', 'add', '@theirs', '--public'], '', "somebody else's name")
    await expectHidden(secret)
    expect((await get(ipns)).text).to.equal('their first version')
  })

  it('publishes what another member has built', async () => {
    const root = (
      await stage.did('two', ['add', '--no-pin', '-rQ', await writeTree(stage.path('far'), { a: 'far' })])
    ).trim()
    await did('pin', 'add', root, '--public')
    expect((await get(`/ipfs/${root}/a`)).text).to.equal('far')
  })

  it('serves the same blocks after a restart, and counts a store without records as built', async () => {
    const old = await directory({ file: await block('odd name') })
    await stage.did('two', ['add', '--no-pin', '-Q', '-'], { input: old.bytes })
    await expectError(['pin', 'add', `${old.cid}`, '--public'], '', 'from bytes; publishing')
    await other.stop()
    await rm(stage.path('two', 'blocks', 'recorded'))
    await runOther()
    await eventually('it is published', async () => {
      return (await stage.kairos('one', ['pin', 'add', `${old.cid}`, '--public'])).code === 0
    })
    await eventually(
      'it is served',
      async () => (await ask(otherPort, `/ipfs/${(await block('odd name')).cid}`)).status === 200,
    )
    await expectHidden(String((await block('a secret')).cid), otherPort)
  })
})
