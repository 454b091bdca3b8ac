import { execFile } from 'node:child_process'
import { readFile, stat } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { createClient } from 'graphql-ws'
import { connect } from '../../../../node/app/library/client-node.ts'
import { startKairos } from '../../../helpers/kairos.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'

/** The path of the node's socket is too long for a socket address. */
const NODE = process.platform === 'linux' ? 'n'.repeat(120) : 'n'

describe('programs that call a real node', () => {
  let stage, node, mesh, cid
  const fileOf = async (name) => (await readFile(stage.path(NODE, name), 'utf8')).trim()
  before(async () => {
    stage = await Stage.open()
    await stage.did(NODE, ['init', '--name', 'one', '--profile', 'test'])
    node = await stage.runApart(NODE)
    mesh = await connect({ path: stage.path(NODE) })
    await eventually('the cell answers', () => mesh.names().catch(() => false))
    cid = (await mesh.add({ body: 'ü'.repeat(50_000), pin: true })).findLast((row) => row.cid).cid
  })
  after(async () => {
    mesh?.close()
    await stage.close()
  })

  async function nextEvent(events, type) {
    for (;;) {
      const { value } = await events.next()
      if (value.type === type) return value
    }
  }

  it('reach HTTP on the socket with curl, and need a token there too', async () => {
    const curl = async (...args) => {
      const all = ['-sS', '--unix-socket', 'api.sock', ...args, 'http://localhost/api/v1/id']
      return JSON.parse((await promisify(execFile)('curl', all, { cwd: stage.path(NODE) })).stdout)
    }
    expect(await curl('-H', `Authorization: Bearer ${await fileOf('api.token')}`)).to.include({ name: 'one' })
    expect((await curl()).error.code).to.equal('E_UNAUTHORIZED')
  })

  it('read bytes and rows with the client', async () => {
    expect(Buffer.from(await mesh.cat({ path: cid })).toString()).to.equal('ü'.repeat(50_000))
    expect(await mesh.config.keys()).to.have.length.above(50)
  })

  it('keep a stream beyond the expiry of their first token, until it is revoked', async () => {
    // The client has half of the lifetime for a renewal, and a busy machine can take several seconds of that.
    const terms = { subject: 'shop', allow: ['event.read', 'name.read'], forSeconds: 12, renewForSeconds: 600 }
    const [url, { token }] = [await fileOf('api'), await mesh.tokens.create(terms)]
    const shop = await connect({ url, token })
    const events = shop.events()[Symbol.asyncIterator]()
    const headers = { authorization: `Bearer ${token}` }
    await eventually('it expires', async () => (await fetch(`${url}/api/v1/names`, { headers })).status === 401)
    await mesh.names.set({ name: 'site', cid })
    expect((await nextEvent(events, 'name')).data).to.include({ name: 'site' })
    expect(await shop.pins().catch(({ code }) => code)).to.equal('E_FORBIDDEN')
    await mesh.tokens.revoke({ name: 'shop' })
    expect(await nextEvent(events, 'never').catch(({ code }) => code)).to.equal('E_UNAUTHORIZED')
    shop.close()
  })

  it('use GraphQL within the rights of their token', async () => {
    const { token } = await mesh.tokens.create({ subject: 'viewer', allow: ['pin.read', 'journal.read'] })
    const client = createClient({ url: `${await fileOf('api')}/api/v1/graphql/ws`, connectionParams: { token } })
    const first = async (query) => (await client.iterate({ query }).next()).value
    const { data, errors } = await first('{ pins { pins { cid } } status { __typename } }')
    expect([data.pins.pins, errors[0].extensions.code]).to.deep.equal([[{ cid }], 'E_FORBIDDEN'])
    expect((await first('subscription { journal { index } }')).data.journal.index).to.be.a('number')
    await client.dispose()
  })

  it('get MCP tools by their token and flags', async () => {
    const list = async (...args) =>
      (await stage.did(NODE, ['mcp', '--list', ...args])).split('\n').map((line) => line.split(' ')[0])
    expect(await list())
      .to.include('status')
      .and.not.include.members(['pins_add'])
    expect(await list('--only', 'names'))
      .to.include('names_history')
      .and.not.include('names_key')
    const { token } = await mesh.tokens.create({ subject: 'assistant', allow: ['name.read', 'name.set'] })
    expect(await list('--write', '--token', token)).to.have.members(['names', 'names_get', 'names_set', ''])
    expect((await stage.kairos(NODE, ['mcp', '--only', 'pins.add'])).stderr).to.include('needs --write')
  })

  it('get MCP answers that are cut at 64 KiB and say so', async () => {
    const child = startKairos(['--path', stage.path(NODE), 'mcp'])
    const { end } = stage.watch(child)
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
    const ask = async (method, params) => {
      child.stdin.write(`${JSON.stringify({ jsonrpc: '2.0', id: method, method, params })}\n`)
      return JSON.parse((await lines.next()).value).result
    }
    await ask('initialize', {
      protocolVersion: '2025-06-18',
      capabilities: {},
      clientInfo: { name: 't', version: '1' },
    })
    const { content } = await ask('tools/call', { name: 'cat', arguments: { path: cid } })
    expect([content[0].text === 'ü'.repeat(32_768), content[1].text]).to.match(/^true,The answer was cut/)
    child.stdin.end()
    expect((await end).code).to.equal(0)
  })

  it('go on after kill -9, and the node replaces the socket that was left', async () => {
    const events = mesh.events()[Symbol.asyncIterator]()
    await mesh.names.set({ name: 'before', cid })
    await nextEvent(events, 'name')
    await node.stop('SIGKILL')
    expect((await stat(stage.path(NODE, 'api.sock'))).isSocket()).to.equal(true)
    node = await stage.runApart(NODE)
    expect((await nextEvent(events, 'gap')).data).to.deep.equal({ reason: 'restart' })
    await events.return()
    await eventually('the cell answers', () => mesh.names().catch(() => false))
    await stage.did(NODE, ['backup', '-o', stage.path('backup')])
    await node.stop('SIGKILL')
    await stage.did(NODE, ['restore', stage.path('backup'), '--yes'])
    node = await stage.runApart(NODE)
    expect(await mesh.id()).to.include({ name: 'one' })
    await node.stop()
    expect(await stat(stage.path(NODE, 'api.sock')).catch(({ code }) => code)).to.equal('ENOENT')
  })
})
