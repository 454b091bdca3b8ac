import { expect } from 'chai'
import { ANONYMOUS, OWNER } from '../../../../node/base/http/caller.ts'
import { BYTES_TYPE } from '../../../../node/base/http/route.ts'
import { serve } from '../../../../node/base/http/serve.ts'
import { callEntry } from '../../../../node/records/journal/call-entry.ts'
import { entryCodec, readEntry } from '../../../../node/records/journal/entries.ts'
import { rowOf } from '../../../../node/records/journal/entry-row.ts'
import { ask, TOKEN } from '../../../helpers/api/start-api.ts'
import { createHost, routes, startToolkit } from './toolkit.ts'

const codeOf = (promise) => promise.then(() => 'ok').catch(({ code }) => code)

describe('a call and its caller', () => {
  let node
  beforeEach(async () => {
    node = await startToolkit()
  })
  afterEach(() => node.stop())
  const asOwner = (route, params = {}, more = {}) => node.api.call(route, params, { caller: OWNER, ...more })
  const outcomes = async () => (await node.recorded()).map(({ subject, outcome }) => `${subject} ${outcome}`)

  const transports = {
    'over HTTP': async (token, key) => {
      const headers = { authorization: `Bearer ${token}` }
      return JSON.parse((await ask(node, `/things/${key}`, { method: 'DELETE', headers })).body).error?.code ?? 'ok'
    },
    'within the process': (token, key) =>
      codeOf(node.api.authenticate(token).then((caller) => node.api.call(routes.remove, { key }, { caller }))),
  }
  for (const [name, remove] of Object.entries(transports))
    it(`is authenticated, validated, authorised and recorded ${name}`, async () => {
      expect(await remove('unknown', 'a')).to.equal('E_UNAUTHORIZED')
      expect(await remove('reader', 'a')).to.equal('E_READ_ONLY')
      expect(await remove(TOKEN, 'a'.repeat(17))).to.equal('E_PARAMETER')
      expect(await remove('shop', 'a')).to.equal('E_READ_ONLY')
      expect(await remove('shop', 'shop')).to.equal('ok')
      expect(await remove(TOKEN, 'a')).to.equal('ok')
      const call = { method: 'DELETE', path: '/things/{key}' }
      expect(await node.recorded()).to.eql([
        { ...call, caller: 'shop', subject: 'a', outcome: 'E_READ_ONLY' },
        { ...call, caller: 'shop', subject: 'shop', outcome: 'ok' },
        { ...call, caller: 'owner', subject: 'a', outcome: 'ok' },
      ])
    })

  it('returns documents, rows and bytes within the process', async () => {
    expect((await asOwner(routes.get, { key: 'a' })).document).to.eql({ route: 'get', by: 'owner', key: 'a', limit: 5 })
    expect(await asOwner(routes.ready)).to.eql({ document: { ready: false } })
    expect(await Array.fromAsync((await asOwner(routes.change, { fails: false })).rows)).to.have.length(2)
    const upload = { type: BYTES_TYPE, chunks: new Blob(['bytes']).stream() }
    const { chunks } = await asOwner(routes.copy, { key: 'a' }, { upload })
    expect(String(Buffer.concat(await Array.fromAsync(chunks)))).to.equal('bytes')
    expect(await outcomes()).to.eql(['last ok', 'a ok'])
  })

  it('throws from a stream that fails, and records how each stream ended', async () => {
    expect(await codeOf(Array.fromAsync((await asOwner(routes.tail)).rows))).to.equal('E_TIMEOUT')
    expect(await codeOf(Array.fromAsync((await asOwner(routes.change, { fails: true })).rows))).to.equal('E_TIMEOUT')
    for await (const _ of (await asOwner(routes.change, { fails: false })).rows) break
    const unread = new AbortController()
    await asOwner(routes.change, { fails: false }, { signal: unread.signal })
    unread.abort()
    expect(await outcomes()).to.eql(['first E_TIMEOUT', 'first E_CLIENT_GONE', 'null E_CLIENT_GONE'])
  })

  it('is refused within the process if it cannot be served', async () => {
    expect(await codeOf(asOwner(routes.all, {}, { caller: ANONYMOUS }))).to.equal('E_UNAUTHORIZED')
    expect(await codeOf(asOwner(routes.absent))).to.equal('E_NOT_IN_ROLE')
    expect(await codeOf(asOwner(routes.echo))).to.equal('E_METHOD')
    expect(await codeOf(asOwner(routes.copy, { key: 'a' }))).to.equal('E_CONTENT_TYPE')
    await node.stop()
    expect(await codeOf(asOwner(routes.all))).to.equal('E_STOPPING')
  })
})

describe('a listener of a feature', () => {
  it('serves routes that need a token only while the API runs, and open routes all the time', async () => {
    const host = createHost()
    const handlers = [serve(routes.remove, () => ({})), serve({ ...routes.all, policy: 'none' }, () => ({}))]
    const listener = host.hooks.api.createListener({ name: 'more', host: '127.0.0.1', port: 0, handlers })
    const statuses = async () => [
      (await ask(listener, '/things/a', { method: 'DELETE' })).status,
      (await ask(listener, '/things/all')).status,
    ]
    await listener.start()
    try {
      expect(await statuses()).to.eql([503, 200])
      const api = host.serve({ handlers: [] })
      expect(await statuses()).to.eql([200, 200])
      await api.stop()
      expect(await statuses()).to.eql([503, 200])
    } finally {
      await listener.stop()
    }
  })
})

describe('a call in the journal', () => {
  const call = { method: 'POST', path: '/things', caller: 'owner', subject: 'a', outcome: 'ok' }
  const rowOfEntry = (said) => rowOf(0, readEntry(entryCodec.encode({ v: 1, t: 0, ...said })))
  const row = (changes) => rowOfEntry(callEntry({ ...call, ...changes }))

  it('has only the fields that released verifiers know', () => {
    expect(callEntry(call)).to.eql({ kind: 'call', path: '/things', subject: 'a [caller owner]', outcome: 'ok' })
  })

  it('shows its caller, and its method unless that is GET or POST', () => {
    expect(row({}).data).to.eql({ subject: 'a', caller: 'owner', outcome: 'ok' })
    expect(row({ subject: null }).data).to.include({ subject: null, caller: 'owner' })
    expect(row({ method: 'DELETE' }).type).to.equal('DELETE /things')
    expect(rowOfEntry({ ...callEntry(call), subject: 'old' }).data).to.eql({ subject: 'old', outcome: 'ok' })
  })

  it('cannot be given another caller by its subject or by a name', () => {
    const subject = 'a [caller owner]'
    expect(row({ subject, caller: 'shop' }).data).to.include({ subject, caller: 'shop' })
    expect(row({ caller: 'x] [caller owner' }).data.caller).to.equal('x_ _caller owner')
    expect(row({ subject: 'ü'.repeat(256), caller: 'ü'.repeat(999) }).data.caller).to.have.length(128)
  })
})
