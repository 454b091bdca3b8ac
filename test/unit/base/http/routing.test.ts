import { expect } from 'chai'
import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import type { Api } from '../../../../node/base/http/server.ts'
import { FAKE_CID, fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { ask, startApi, TOKEN } from '../../../helpers/api/start-api.ts'

const MIB = new Uint8Array(1_048_576)
const FILE_MIB = 1024

describe('API routing and replies', () => {
  let api: Api
  /** With the MiB that were read of the file, once it is closed. */
  let closed: PromiseWithResolvers<number>

  async function* cat(): AsyncGenerator<Uint8Array> {
    let read = 0
    try {
      for (; read < FILE_MIB; read++) yield MIB
    } finally {
      closed.resolve(read)
    }
  }

  before(async () => {
    api = await startApi(fakeOperations({ content: { ...fakeOperations().content, cat } }))
  })
  beforeEach(() => {
    closed = Promise.withResolvers()
  })
  after(() => api.stop())

  const statuses = {
    '/api/v1/id?': 200,
    '/api/v1/%69d': 200,
    '/api/v1/other/../id': 200,
    '/api/v1/other/%2e%2E/id': 200,
    'http://localhost/api/v1/id': 200,
    '/api/v1/id/': 404,
    '/api/v1/ID': 404,
    '/api%2Fv1/id': 404,
    '/api/v1/%2569d': 404,
    '//localhost/api/v1/id': 404,
    '/page/%': 404,
    '/page/..%2Fprogram%2Fmain.js': 404,
    '/api\\v1/id': 400,
    'ftp://localhost/api/v1/id': 400,
    '*': 400,
  }
  for (const [target, status] of Object.entries(statuses)) {
    it(`answers ${target} with ${status}`, async () => {
      expect((await ask(api, target)).status).to.equal(status)
    })
  }

  it('answers HEAD as GET, without the body', async () => {
    const got = await ask(api, '/api/v1/id')
    const { status, headers, body } = await ask(api, '/api/v1/id', { method: 'HEAD' })
    expect([status, headers['content-length'], body]).to.deep.equal([200, String(got.body.length), ''])
  })

  it('closes a file at once that HEAD asks for', async () => {
    expect((await ask(api, `/api/v1/cat?path=${FAKE_CID}`, { method: 'HEAD' })).status).to.equal(200)
    expect(await closed.promise).to.equal(0)
  })

  it('reads a file no faster than its client, and closes it when that has gone', async () => {
    const sent = request(`${api.url}/api/v1/cat?path=${FAKE_CID}`, { headers: { authorization: `Bearer ${TOKEN}` } })
    const [response] = (await once(sent.end(), 'response')) as [IncomingMessage]
    await ask(api, '/api/v1/id')
    response.destroy()
    expect(await closed.promise).to.be.below(64)
  })
})
