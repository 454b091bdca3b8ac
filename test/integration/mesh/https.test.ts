import assert from 'node:assert/strict'
import { once } from 'node:events'
import { WebSocket } from 'ws'
import { askHttps, selfMadeHttps } from '../../helpers/network/https.ts'
import { Stage } from '../../helpers/processes.ts'
import { until } from '../../helpers/until.ts'

describe('the public port', function () {
  this.timeout(180_000)
  let stage, site

  before(async () => {
    stage = await Stage.open()
    site = await selfMadeHttps(stage.path('tls'))
    await stage.did('a', ['init', '--name', 'a', '--profile', 'test'])
    await stage.run('a', site.env)
  })
  after(() => stage.close())

  it('serves no API, and lets nothing run that does not ask for it', async () => {
    const { status, headers } = await askHttps(site, '/api/v1/status')
    assert.equal(status, 404)
    assert.match(headers['content-security-policy'], /sandbox/)
    assert.equal((await askHttps(site, '/', {}, 'POST')).status, 405)
  })

  it('speaks the protocol of the mesh on a WebSocket', async () => {
    const socket = new WebSocket(site.origin, { ca: site.ca })
    await once(socket, 'open')
    socket.send(Buffer.from('\x13/multistream/1.0.0\n'))
    let heard = ''
    socket.on('message', (data) => (heard += data))
    await until(() => heard.includes('/multistream/1.0.0'))
    socket.terminate()
  })

  it('tells members its origin', async () => {
    assert.match(await stage.did('a', ['query', 'https']), new RegExp(`/ip4/127.0.0.1/tcp/${site.port}/tls/ws/p2p/12D`))
  })
})
