import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect } from 'chai'
import { Hub } from '../../../../node/compute/models/hub.ts'
import { readCall } from '../../../../node/compute/models/peers.ts'
import { COMMIT } from '../../../helpers/compute/model-servers.ts'

describe('a call for a model', () => {
  it('names a CID only if it comes from a full node', () => {
    const job = { type: 'embed', texts: ['a'] }
    const call = (type: string) => Buffer.from(JSON.stringify({ type, name: 'm', cid: 'bafkqaaa', job }))
    expect(readCall(call('run'), 'full')).to.include({ cid: 'bafkqaaa' })
    expect(() => readCall(call('run'), 'light')).to.throw('only a full node')
    expect(readCall(call('route'), 'light')).not.to.have.property('cid')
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
