import { once } from 'node:events'
import { expect } from 'chai'
import { eventually } from '../../../../helpers/processes.ts'
import { codeIn, openRpc } from '../../../../helpers/api/rpc.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { startScene, TOKEN } from './scene.ts'

for (const transport of ['socket', 'url'])
  describe(`JSON-RPC over ${transport === 'url' ? 'a WebSocket' : 'the Unix socket'}`, () => {
    let scene
    const opened = []
    const open = async (...args) => opened[opened.push(await openRpc(scene[transport], ...args)) - 1]
    const until = (what, look) => eventually(what, () => look(scene.state))
    beforeEach(async () => (scene = await startScene()))
    afterEach(async () => {
      for (const rpc of opened.splice(0)) rpc.close()
      await scene.stop()
    })

    it('answers calls, batches and mistakes as JSON-RPC 2.0 says', async () => {
      const rpc = await open(TOKEN)
      expect(await rpc.ask('echo', { text: 'grüß' })).to.deep.equal({ jsonrpc: '2.0', id: 2, result: { text: 'grüß' } })
      expect((await rpc.ask('constructor')).error.code).to.equal(-32_601)
      expect((await rpc.ask('echo', { text: 1 })).error.code).to.equal(-32_602)
      for (const [text, code] of Object.entries({ '{': -32_700, '[]': -32_600, '{"method":"echo"}': -32_600 })) {
        rpc.write(text)
        expect((await rpc.response(null)).error.code).to.equal(code)
      }
      const put = { jsonrpc: '2.0', method: 'kv.put', params: { keys: ['a'] } }
      rpc.write(JSON.stringify([put, { ...put, id: 'x' }, 7]))
      expect((await rpc.take()).map(({ id }) => id)).to.have.members(['x', null])
      expect(scene.state.revision).to.equal(2)
      expect(await scene.metrics.scrape()).to.include('kairos_transport_calls_total{transport="jsonrpc"} 4')
    })

    inFull.it('runs nothing without a token, and closes after a wrong one or too many bytes', async () => {
      const [silent, wrong, flooding] = [await open(), await open('wrong'), await open()]
      expect(codeIn(await silent.ask('kv.put', { keys: ['a'] }))).to.equal('E_UNAUTHORIZED')
      expect(codeIn(wrong.admitted)).to.equal('E_UNAUTHORIZED')
      flooding.send('echo', { text: 'x'.repeat(200_000) })
      await Promise.all([wrong.closed, flooding.closed])
      expect(scene.state.revision).to.equal(0)
    })

    inFull.it('takes large calls right behind the token, and refuses a message over 3 MiB', async () => {
      const rpc = await open()
      rpc.send('rpc.authenticate', { token: TOKEN })
      expect((await rpc.ask('echo', { text: 'x'.repeat(3_000_000) })).result.text).to.have.length(3_000_000)
      rpc.send('echo', { text: 'x'.repeat(3_200_000) })
      const { code } = await rpc.closed
      if (transport === 'url') expect(code).to.equal(1009)
    })

    it('sends the rows of one position together, and stops the handler when the stream is cancelled', async () => {
      const rpc = await open(TOKEN)
      const id = rpc.send('kv.watch')
      await rpc.item(id)
      expect(await rpc.item(id)).to.deep.equal({ id, rows: [], resume: { from: 1 } })
      scene.put('a', 'b')
      expect((await rpc.item(id)).rows.map(({ key }) => key)).to.deep.equal(['a', 'b'])
      rpc.send('rpc.cancel', { id })
      expect(codeIn(await rpc.response(id))).to.equal('E_ABORTED')
      await until('the watcher has gone', ({ watchers }) => watchers === 0)
    })

    inFull.it(
      'runs 256 calls at a time, lets a cancellation overtake the others, and refuses a 257th stream',
      async () => {
        const rpc = await open(TOKEN)
        const streams = Array.from({ length: 257 }, () => rpc.send('kv.watch'))
        expect((await rpc.response(streams.at(-1))).error.message).to.include('256')
        const calls = Array.from({ length: 300 }, () => rpc.send('slowRead'))
        await rpc.ask('rpc.cancel', { id: calls.at(-1) })
        expect(codeIn(await rpc.response(calls.at(-1)))).to.equal('E_ABORTED')
        await until('256 calls run', ({ waiting }) => waiting === 256)
        scene.release()
        await until('the others run', ({ slowCalls }) => slowCalls === 299)
        rpc.close()
        await until('all handlers have ended', ({ waiting, watchers }) => waiting + watchers === 0)
      },
    )

    inFull.it('pauses a stream while the client does not read, and loses nothing', async () => {
      const [rpc, other] = [await open(TOKEN), await open(TOKEN)]
      rpc.socket.pause()
      const id = rpc.send('count', { to: 400, width: 100_000 })
      await until('4 MiB are unsent', ({ produced }) => produced >= 40)
      for (let turn = 0; turn < 20; turn++) await other.ask('rpc.ping')
      expect(scene.state.produced).to.be.below(250)
      rpc.socket.resume()
      expect((await rpc.response(id)).result).to.deep.equal({ done: true })
      expect(rpc.messages).to.have.length(401)
    })

    it('sends no more items than the window until they are acknowledged', async () => {
      const rpc = await open(TOKEN, { window: 3 })
      const id = rpc.send('count', { to: 5 })
      for (let count = 0; count < 3; count++) await rpc.item(id)
      await rpc.ask('echo', { text: '' })
      expect(rpc.messages).to.deep.equal([])
      rpc.send('rpc.ack', { id, items: 3 })
      expect(await rpc.response(id)).to.have.property('result')
    })

    it('keeps a stream across a renewal, and ends it with the token that it then has', async () => {
      const rpc = await open('app-1')
      const id = rpc.send('kv.watch')
      await until('it watches', ({ watchers }) => watchers === 1)
      scene.put('a')
      await rpc.ask('rpc.authenticate', { token: 'app-2' })
      scene.endToken('app-1')
      scene.put('b')
      const keys = []
      while (keys.length < 2) keys.push(...(await rpc.item(id)).rows.map(({ key }) => key))
      expect(keys).to.deep.equal(['a', 'b'])
      scene.endToken('app-2')
      expect(codeIn(await rpc.response(id))).to.equal('E_UNAUTHORIZED')
      expect(codeIn(await rpc.ask('echo', { text: '' }))).to.equal('E_UNAUTHORIZED')
    })

    it('does not let a weaker token prolong a stream', async () => {
      const rpc = await open('app-1')
      const id = rpc.send('kv.watch')
      await rpc.item(id)
      await rpc.ask('rpc.authenticate', { token: 'app-nothing' })
      expect(codeIn(await rpc.response(id))).to.equal('E_UNAUTHORIZED')
    })

    it('tells streams that the node stops', async () => {
      const rpc = await open(TOKEN)
      const id = rpc.send('kv.watch')
      await rpc.item(id)
      await scene.stop()
      expect(codeIn(await rpc.response(id))).to.equal('E_STOPPING')
    })

    if (transport === 'socket')
      it('answers a client that has finished sending, but not one that has gone', async () => {
        const [piped, gone] = [await open(), await open(TOKEN)]
        piped.send('rpc.authenticate', { token: TOKEN })
        piped.socket.end(JSON.stringify({ jsonrpc: '2.0', id: 'last', method: 'slowRead' }))
        gone.send('slowRead')
        await until('both wait', ({ waiting }) => waiting === 2)
        gone.close()
        await until('one is cancelled', ({ waiting }) => waiting === 1)
        scene.release()
        expect(await piped.response('last')).to.have.property('result')
        await piped.closed
      })
    else
      it('closes a WebSocket that answers no ping', async () => {
        const [alive, deaf] = [await open(TOKEN), await open(TOKEN)]
        deaf.socket.pause()
        scene.ping()
        await once(alive.socket, 'ping')
        await alive.ask('rpc.ping')
        scene.ping()
        deaf.socket.resume()
        await deaf.closed
        expect(await alive.ask('rpc.ping')).to.have.property('result')
      })
  })
