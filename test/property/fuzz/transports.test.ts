import { expect } from 'chai'
import * as fc from 'fast-check'
import { GraphQLError } from 'graphql'
import { parseWithinLimits } from '../../../node/extras/app/rpc/graphql/documents.ts'
import { errorText, parseMessage } from '../../../node/extras/app/rpc/rpc-messages.ts'
import { LineSplitter } from '../../../node/base/text/lines.ts'
import { openRpc } from '../../helpers/api/rpc.ts'
import { rounds } from '../../helpers/seeds.ts'
import { startScene, TOKEN } from '../../unit/extras/app/rpc/scene.ts'

const RUNS = { seed: 40, numRuns: rounds(1000) }
const value = fc.jsonValue({ maxDepth: 2 })
const orAny = (...usual) => fc.oneof({ weight: 4, arbitrary: fc.constantFrom(...usual) }, value)
const params = fc.dictionary(fc.constantFrom('id', 'items', 'token', 'window', 'text', 'from'), orAny(1, 2, TOKEN))
const request = fc.record(
  {
    jsonrpc: orAny('2.0'),
    id: orAny(1, 2, 3),
    method: orAny('echo', 'kv.watch', 'rpc.cancel', 'rpc.ack', 'rpc.authenticate', 'rpc.methods', '__proto__'),
    params: fc.oneof(params, value),
  },
  { requiredKeys: ['jsonrpc', 'method'] },
)
const message = fc.oneof(fc.string(), fc.oneof(request, fc.array(request), value).map(JSON.stringify))

describe('the parsers of the transports', () => {
  it('split lines in the same way wherever the chunks end', async () => {
    const lines = fc.array(fc.string({ unit: 'grapheme', maxLength: 20 }))
    const property = fc.property(lines, fc.integer({ min: 1, max: 50 }), (lines, size) => {
      const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(''))
      const [splitter, read] = [new LineSplitter(40), []]
      for (let at = 0; at < bytes.length; at += size) read.push(...splitter.take(bytes.subarray(at, at + size)))
      expect(read).to.deep.equal(lines.map((line) => Buffer.from(line).subarray(0, 41)))
    })
    await fc.assert(property, RUNS)
  })

  it('turn any text into requests or refusals', async () => {
    const property = fc.property(message, (text) => {
      for (const one of [parseMessage(text)].flat()) {
        if ('error' in one) expect(JSON.parse(errorText(null, one.error)).error.code).to.be.within(-32_700, -32_600)
        else expect([typeof one.method, Array.isArray(one.params)]).to.deep.equal(['string', false])
      }
    })
    await fc.assert(property, RUNS)
  })

  it('refuse a GraphQL document only with a GraphQL error', async () => {
    const word = fc.constantFrom(...'{ { } } a a __schema ...f fragment f on T ( ) : [ ] " """ \\ # \n $ @'.split(' '))
    const property = fc.property(fc.array(word), fc.integer({ min: 1, max: 2000 }), (words, times) => {
      try {
        parseWithinLimits(words.join(' ').repeat(times % 2 === 0 ? 1 : times))
      } catch (error) {
        expect(error).to.be.instanceOf(GraphQLError)
      }
    })
    await fc.assert(property, RUNS)
  })

  it('keep a connection working whatever it is sent', async () => {
    const scene = await startScene()
    try {
      for (const address of [scene.socket, scene.url]) {
        const rpc = await openRpc(address, TOKEN)
        for (const text of await fc.sample(message, RUNS)) rpc.write(text)
        rpc.write(JSON.stringify({ jsonrpc: '2.0', id: 'the last', method: 'echo', params: { text: 'still' } }))
        expect((await rpc.response('the last')).result).to.deep.equal({ text: 'still' })
        expect(JSON.stringify(rpc.messages)).not.to.include('E_INTERNAL')
        rpc.close()
      }
    } finally {
      await scene.stop()
    }
  })
})
