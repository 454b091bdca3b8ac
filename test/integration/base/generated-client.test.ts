import { expect } from 'chai'
import type { Api } from '../../../node/base/http/server.ts'
import { FAKE_CID, FAKE_PEER, fakeOperations } from '../../helpers/api/fake-operations.ts'
import { generateClient, type GeneratedClient } from '../../helpers/api/generated-client.ts'
import { ask, startApi, TOKEN } from '../../helpers/api/start-api.ts'

describe('a client that is generated from the OpenAPI document', () => {
  const operations = fakeOperations()
  let api: Api
  let client: GeneratedClient

  before(async () => {
    api = await startApi(operations)
    const { body } = await ask(api, '/api/v1/openapi.json')
    client = await generateClient(JSON.parse(body), { url: api.url, token: TOKEN })
  })
  after(() => api.stop())
  beforeEach(() => void operations.calls.splice(0))

  it('knows what the answers are', () => {
    expect(client.source).to.match(/export type PinDocument = \{\s+cid: string;/)
    expect(client.source).to.match(/export type StatusDocument = /)
    expect(client.source).to.not.include('data: object')
  })

  it('reads a document', async () => {
    const { status, data } = await client.call('getApiV1Id')
    expect(status).to.equal(200)
    expect(data).to.include({ peerId: FAKE_PEER, role: 'full' })
  })

  it('sends numbers, a list and a map in the query as the node reads them', async () => {
    await client.call('getApiV1PinsStatuses', {
      statuses: ['pinned', 'pin_error'],
      metadata: { team: 'sky, blue' },
      limit: 7,
      local: true,
    })
    expect(operations.calls[0]).to.match(/^pins\.statuses /)
    expect(operations.calls[0]).to.include('{"metadata":{"team":"sky, blue"},"statuses":["pinned","pin_error"]}')
    expect(operations.calls[0]).to.include('"limit":7').and.include('"local":true')
  })

  it('sends parameters in a body', async () => {
    const { data } = await client.call('postApiV1PinsAdd', { path: FAKE_CID, replicationMin: 1, name: 'a' })
    expect(data).to.include({ cid: FAKE_CID })
    expect(operations.calls[0]).to.include('"replicationMin":1')
  })

  it('gets the document of an error', async () => {
    const { status, data } = await client.call('getApiV1Stat', 'nonsense')
    expect(status).to.equal(400)
    expect(data).to.have.nested.property('error.code', 'E_CID_INVALID')
  })
})
