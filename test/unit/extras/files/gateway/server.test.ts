import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { setImmediate as turn } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import * as dagPb from '@ipld/dag-pb'
import { expect } from 'chai'
import { UnixFS } from 'ipfs-unixfs'
import { takeBuffer } from '../../../../../node/base/host/block-buffers.ts'
import { Access } from '../../../../../node/extras/files/gateway/access.ts'
import { GatewayApp } from '../../../../../node/extras/files/gateway/app.ts'
import { section } from '../../../../../node/extras/files/gateway/config.ts'
import { checkDomain } from '../../../../../node/extras/files/gateway/hosts.ts'
import { PublicIndex } from '../../../../../node/extras/files/gateway/public-index.ts'
import { matchRedirect, parseRedirects } from '../../../../../node/extras/files/gateway/redirects.ts'
import { RecentNodes } from '../../../../../node/extras/files/gateway/recent-nodes.ts'
import { GatewayServer } from '../../../../../node/extras/files/gateway/server.ts'
import { ask, block, directory } from '../../../../helpers/content/gateway.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { freePort } from '../../../../helpers/ports.ts'
import { eventually } from '../../../../helpers/processes.ts'

const pem = (name) => fileURLToPath(new URL(`../../../../fixtures/tls/${name}.pem`, import.meta.url))

describe('the server of the gateway', () => {
  let server, index
  afterEach(async () => {
    await server?.stop()
    await index?.stop()
  })

  /** Only the first block is public. A block that is not held never arrives. */
  async function start(held, { limits, ...given } = {}) {
    const config = section.parse({ port: await freePort(), ...given })
    const reads = []
    const stored = async (cid) => {
      const found = held.find((one) => one.cid.equals(cid))
      if (found === undefined) return undefined
      reads.push({ cid, bytes: takeBuffer(found.bytes.length) })
      reads.at(-1).bytes.set(found.bytes)
      return reads.at(-1).bytes
    }
    const awaited = Promise.withResolvers()
    const fetching = () => async (cid, signal) =>
      (await stored(cid)) ?? (awaited.resolve(), once(signal, 'abort').then(() => signal.throwIfAborted()))
    index = new PublicIndex(fetching)
    index.update([{ cid: `${held[0].cid}`, mode: 'recursive', withheld: [] }])
    const access = new Access({ content: { stored, fetching }, index: () => index, servesAll: config.serve === 'all' })
    server = new GatewayServer({ ...config, limits, app: new GatewayApp(config, access, () => {}), onAnswered() {} })
    await server.start()
    return { port: config.port, awaited: awaited.promise, reads }
  }

  it('answers 429 while an address has too many open requests', async () => {
    const root = await directory({ late: await block('late') })
    const { port, awaited } = await start([root], { limits: { answersPerAddress: 1 } })
    ask(port, `/ipfs/${root.cid}/late`).catch(() => undefined)
    await awaited
    expect((await ask(port, '/ipfs/bafkqaaa')).status).to.equal(429)
  })

  it('answers 504 when a block does not arrive', async () => {
    const root = await directory({ late: await block('late') })
    const { port } = await start([root], { limits: { stallMs: 50 } })
    expect((await ask(port, `/ipfs/${root.cid}/late`)).status).to.equal(504)
  })

  inFull.it('speaks HTTP/2 over TLS, and resets the stream of an incomplete archive', async () => {
    const root = await directory({ late: await block('late') })
    const { port } = await start([root], { tls: { cert: pem('cert'), key: pem('key') }, limits: { stallMs: 300 } })
    const session = connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false })
    const read = (query) => session.request({ ':path': `/ipfs/${root.cid}?format=${query}` }).toArray()
    expect(Buffer.concat(await read('raw'))).to.deep.equal(root.bytes)
    expect(await read('car').catch(({ code }) => code)).to.equal('ERR_HTTP2_STREAM_ERROR')
    session.destroy()
    await turn()
  })

  for (const isTls of [false, true])
    inFull.it(`frees the blocks of a large file only after sending them over HTTP/${isTls ? 2 : 1}`, async () => {
      const [one, other] = [await block(randomBytes(2 ** 20)), await block(randomBytes(2 ** 20))]
      const leaves = [one, other, one, one, other, one]
      const Data = new UnixFS({ type: 'file', blockSizes: leaves.map(({ bytes }) => BigInt(bytes.length)) }).marshal()
      const file = await block(dagPb.encode({ Data, Links: leaves.map(({ cid }) => ({ Hash: cid })) }), dagPb.code)
      const { port, reads } = await start(
        [file, one, other],
        isTls ? { tls: { cert: pem('cert'), key: pem('key') } } : {},
      )
      const path = `/ipfs/${file.cid}?filename=a.txt`
      const session = isTls ? connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false }) : undefined
      const download = async () =>
        session ? Buffer.concat(await session.request({ ':path': path }).toArray()) : (await ask(port, path)).body
      const whole = Buffer.concat(leaves.map(({ bytes }) => bytes))
      for (const body of await Promise.all([download(), download()])) expect(body.equals(whole)).to.equal(true)
      const freed = () => reads.filter(({ bytes }) => bytes.buffer.detached).length
      await eventually('all leaves are freed', () => freed() === 2 * leaves.length)
      session?.destroy()
    })

  it('remembers a directory, but serves it only while it is public', async () => {
    const page = await block('page')
    const root = await directory({ page })
    const { port, reads } = await start([root, page])
    await ask(port, `/ipfs/${root.cid}/page`)
    reads.length = 0
    expect((await ask(port, `/ipfs/${root.cid}/page`)).text).to.equal('page')
    expect(reads.map(({ cid }) => `${cid}`)).to.deep.equal([`${page.cid}`])
    index.update([])
    expect((await ask(port, `/ipfs/${root.cid}?format=raw`)).status).to.equal(404)
  })

  it('forgets the directory that was not used for longest', async () => {
    const recent = new RecentNodes()
    const blocks = await Promise.all([1, 2, 3].map((fill) => block(Buffer.alloc(200_000, fill), dagPb.code)))
    for (const at of [0, 1, 0, 2]) recent.keep(blocks[at].cid, blocks[at].bytes)
    expect(blocks.map(({ cid }) => recent.get(cid)?.[0])).to.deep.equal([1, undefined, 3])
  })

  it('lets no other origin read private content when it serves everything', async () => {
    const [open, secret] = [await block('open'), await block('secret')]
    const { port } = await start([open, secret], { serve: 'all' })
    const { text, headers } = await ask(port, `/ipfs/${secret.cid}`)
    expect(text).to.equal('secret')
    expect(headers)
      .to.include({ 'cross-origin-resource-policy': 'same-origin' })
      .and.not.have.property('access-control-allow-origin')
    const forwarded = { host: `${open.cid}.ipfs.localhost`, 'x-forwarded-host': `${secret.cid}.ipfs.localhost` }
    expect((await ask(port, '/', forwarded)).text).to.equal('open')
    const probe = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'image' }
    const absent = await ask(port, `/ipfs/${(await block('absent')).cid}`, probe)
    expect(await ask(port, `/ipfs/${secret.cid}`, probe)).to.deep.equal(absent)
    expect((await ask(port, `/ipfs/${open.cid}`, probe)).text).to.equal('open')
    expect((await ask(port, `/ipfs/${secret.cid}`, { ...probe, 'sec-fetch-dest': 'document' })).text).to.equal('secret')
  })

  it('tells caches that a forwarded host has changed the answer', async () => {
    const site = await block('a site')
    const { port } = await start([site])
    const { text, headers } = await ask(port, '/', { 'x-forwarded-host': `${site.cid}.ipfs.localhost` })
    expect([text, headers.vary]).to.deep.equal(['a site', 'Accept, X-Forwarded-Host'])
  })

  it('refuses settings that would expose private content or the API', () => {
    expect(section.safeParse({ serve: 'all', host: '0.0.0.0' }).success).to.equal(false)
    expect(() => checkDomain('sites.example.org', ['api.example.org'])).to.throw(/shares its domain/)
    expect(() => checkDomain('sites.co.uk', ['api.other.co.uk'])).not.to.throw()
  })

  it('reads _redirects strictly, and lets no path turn a rule into another host', () => {
    for (const text of ['/a', 'a /b', '/a /b 301!', '/a /b 418', '/a/*/b /c', '/a https://x.example 200'])
      expect(() => parseRedirects(`# comment\r\n${text}`), text).to.throw(/line 2/)
    expect(matchRedirect(parseRedirects('/go/* /:splat'), ['go', '/x.example']).to).to.equal('/x.example')
  })
})
