import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { z } from 'zod'
import { definePeerRoute } from '../../../node/base/http/peer-route.ts'
import { callNode, streamNode } from '../../../node/mesh/calls/index.ts'
import { CALLS_PROTOCOL, receiveCall } from '../../../protocols/calls/index.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { serve } from '../../../protocols/shared/serve.ts'
import { connect, settled, startLibp2p, until } from '../../helpers/network/libp2p-pair.ts'

const params = z.object({ data: bytes(0, 4_000_000).optional() })
const route = (rule = {}, answers: object = { document: params }) =>
  definePeerRoute({ name: 'test/echo', from: 'mesh', summary: '', params, answers, maxBytes: 4_100_000, ...rule })

describe('a call to a peer', () => {
  let [caller, callee, answer] = []
  const node = () => ({ network: { libp2p: caller, status: () => ({ name: 'nas' }) } })
  const options = { signal: new AbortController().signal }
  const call = (asked, given = {}) => callNode(node(), callee.peerId, asked, given, options)
  const failure = (asked, given = {}) => call(asked, given).then(expect.fail, (error) => error)
  const never = (signal) => new Promise((resolve) => signal.addEventListener('abort', resolve))
  beforeEach(async () => {
    ;[caller, callee] = await Promise.all([startLibp2p(), startLibp2p()])
    const respond = (stream, _, signal) => receiveCall(stream, signal, (accepted) => answer(accepted, signal, stream))
    await serve(callee, CALLS_PROTOCOL, { maxStreams: 8, respond })
    await connect(caller, callee)
  })
  afterEach(() => Promise.all([caller.stop(), callee.stop()]))

  it('carries parameters and documents of any size within the limits', async () => {
    answer = async ({ readBody, send }) => send(await readBody(4_100_000))
    // The second size fills exactly one part.
    for (const size of [0, 262_133, 262_134, 3_000_000]) {
      const data = randomBytes(size)
      expect(data.equals((await call(route({ maxAnswerBytes: 4_100_000 }), { data })).data)).to.equal(true)
    }
  })

  it('refuses a request or an answer that is too long, and an answer that does not fit its schema', async () => {
    const data = randomBytes(3_000_000)
    answer = async ({ readBody, send }) => send(await readBody(1000))
    expect((await failure(route(), { data })).code).to.equal('E_FRAME_TOO_LARGE')
    answer = ({ send }) => send(encode({ data }))
    expect((await failure(route())).message).to.include('longer than 1048576 bytes')
    answer = ({ send }) => send(encode({ data: 'text' }))
    expect((await failure(route())).code).to.equal('E_FRAME_SCHEMA')
  })

  it('passes on the error of the peer, but not the text of an unexpected one', async () => {
    answer = () => Promise.reject(new CodedError('E_FORBIDDEN', 'no', { hint: 'ask' }))
    expect(await failure(route())).to.include({ code: 'E_FORBIDDEN', message: 'no', hint: 'ask' })
    answer = () => Promise.reject(new Error('/secret/path'))
    expect(await failure(route())).to.include({ code: 'E_INTERNAL', message: 'the node failed' })
  })

  it('has an unknown outcome if it breaks off, unless it may be repeated', async () => {
    answer = async (_call, _signal, stream) => stream.abort(new Error('gone'))
    expect((await failure(route())).code).to.equal('E_OUTCOME_UNKNOWN')
    expect((await failure(route({ isRepeatable: true }))).code).to.equal('E_PEER_UNREACHABLE')
  })

  it('ends when the peer is silent, or only says that it is alive', async () => {
    answer = (_call, signal) => never(signal)
    expect((await failure(route({ silenceMs: 50 }))).message).to.include('nothing came for 0.05 s')
    answer = ({ keepAlive }, signal) => (keepAlive(5), never(signal))
    expect((await failure(route({ waitMs: 50 }))).message).to.include('no answer came for 0.05 s')
  })

  it('holds the peer back while rows are not read, and cancels it when the reader leaves', async () => {
    let [sent, ended] = [0, undefined]
    answer = async ({ send }, signal) => {
      for (ended = signal; ; sent++) await send(encode({ data: new Uint8Array(10_000) }))
    }
    const rows = streamNode(node(), callee.peerId, route({}, { rows: params }), {}, options)
    await rows.next()
    await settled(() => sent)
    expect(sent).to.be.within(1, 300)
    await rows.return(undefined)
    await until(() => ended.aborted)
  })

  it('takes a node without the protocol for one that is still starting', async () => {
    await callee.unhandle(CALLS_PROTOCOL)
    expect((await failure(route())).code).to.equal('E_PEER_UNREACHABLE')
  })
})
