import { expect } from 'chai'
import { once } from 'node:events'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { ask, TOKEN } from '../../../helpers/api/start-api.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { echo, startToolkit } from './toolkit.ts'

const UPGRADE = { connection: 'Upgrade', upgrade: 'echo' }

async function upgrade({ url }) {
  const sent = request(`${url}/echo`, { agent: false, headers: { ...UPGRADE, authorization: `Bearer ${TOKEN}` } })
  const [, socket, head] = await once(sent.end(), 'upgrade')
  socket.unshift(head)
  return socket
}

describe('upgrades and further listeners', () => {
  let node
  before(async () => {
    node = await startToolkit()
  })
  after(() => node.stop())

  it('hands the connection of an authenticated caller to the handler', async () => {
    expect(await text((await upgrade(node)).end('hello'))).to.equal('owner:hello')
  })

  it('refuses an upgrade with the usual errors, and takes no cookie for a token', async () => {
    const code = async (headers, path = '/echo') =>
      JSON.parse((await ask(node, path, { headers: { ...UPGRADE, ...headers } })).body).error?.code
    const cookie = { authorization: undefined, cookie: 'page' }
    expect(await code(cookie, '/things/a')).to.equal(undefined)
    expect(await code(cookie)).to.equal('E_UNAUTHORIZED')
    expect(await code({ origin: 'https://other.example' })).to.equal('E_ORIGIN_REFUSED')
    expect(await code({ host: 'other.example' })).to.equal('E_HOST_REFUSED')
    expect(await code({}, '/echo?bogus=1')).to.equal('E_PARAMETER')
    expect(await code({ upgrade: 'websocket' })).to.equal('E_PARAMETER')
    expect(await code({ upgrade: undefined, connection: 'close' })).to.equal('E_PARAMETER')
  })

  it('answers a request that offers HTTP/2 as usual, with its body', async () => {
    const headers = { ...UPGRADE, upgrade: 'h2c', 'content-type': 'application/json' }
    const { body } = await ask(node, '/things/a', { method: 'PUT', headers, body: '{"text":"b"}' })
    expect(JSON.parse(body)).to.include({ text: 'b' })
  })

  inFull.it(
    'serves only its own routes on another port, bounds upgraded connections apart, and closes them on stop',
    async () => {
      const limits = { maxConnections: 2, maxUpgraded: 2 }
      const listener = node.api.createListener({
        name: 'more',
        host: '127.0.0.1',
        port: 0,
        handlers: [echo],
        ...limits,
      })
      await listener.start()
      const closed = []
      try {
        for (let count = 0; count < 2; count++) closed.push(text(await upgrade(listener)))
        expect((await ask(listener, '/echo', { headers: UPGRADE })).status).to.equal(503)
        expect((await ask(listener, '/things/a')).status).to.equal(404)
      } finally {
        await listener.stop()
      }
      expect(await Promise.all(closed)).to.eql(['owner:', 'owner:'])
    },
  )
})
