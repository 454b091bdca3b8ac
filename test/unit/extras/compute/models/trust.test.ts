import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect } from 'chai'
import { Hub } from '../../../../../node/extras/compute/models/hub.ts'
import { runInCell, runOnMember } from '../../../../../node/extras/compute/models/peer-routes.ts'
import { requireMayCall } from '../../../../../node/mesh/calls/callers.ts'
import { COMMIT } from '../../../../helpers/compute/model-servers.ts'

describe('a call for a model', () => {
  it('names a CID only if it comes from a full node', () => {
    const [full, light] = ['full', 'light'].map((role) => ({ role, cell: 'home', name: role }))
    requireMayCall(full, full, runOnMember)
    requireMayCall(full, light, runInCell)
    expect(() => requireMayCall(full, light, runOnMember)).to.throw('only to the full nodes of its cell')
    const params = { name: 'm', job: new Uint8Array(1) }
    expect([params, { ...params, cid: 'bafkqaaa' }].map((one) => runInCell.params.safeParse(one).success)).to.eql([
      true,
      false,
    ])
  })
})

describe('the token for a hub', () => {
  it('does not follow a redirect to another server', async () => {
    const tokens = []
    const servers = [createServer(), createServer()]
    await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')))
    const [hub, storage] = servers.map((server) => `http://127.0.0.1:${server.address().port}`)
    for (const server of servers) server.on('request', ({ headers }) => tokens.push(headers.authorization))
    servers[0].on('request', (_, response) => response.writeHead(302, { location: storage }).end())
    servers[1].on('request', (_, response) => response.end('weights'))
    try {
      const chunks = new Hub(hub, 'hf_x', 'org/m').download(COMMIT, 'm.gguf', 0, new AbortController().signal)
      expect(`${Buffer.concat(await Array.fromAsync(chunks))}`).to.equal('weights')
      expect(tokens).to.eql(['Bearer hf_x', undefined])
    } finally {
      for (const server of servers) server.close().closeAllConnections()
    }
  })
})
