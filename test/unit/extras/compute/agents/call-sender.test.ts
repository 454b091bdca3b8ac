import { once } from 'node:events'
import { expect } from 'chai'
import { CallSender } from '../../../../../node/extras/compute/agents/call-sender.ts'
import { answerBatch } from '../../../../../node/extras/compute/agents/calls.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'

describe('the calls to the agents of a member', () => {
  const { signal } = new AbortController()
  const ready = (agent) => JSON.stringify({ op: 'ready', agent })
  const codeOf = (call) => call.then(expect.fail, ({ code }) => code)

  it('share a stream, in which a slow or failing call holds up no other', async () => {
    const [slow, batches] = [Promise.withResolvers(), []]
    const sender = new CallSender((calls) => {
      batches.push(calls.length)
      return answerBatch(calls, async ({ agent }) => {
        if (agent === 'gone') throw new CodedError('E_AGENT_MOVED', 'moved')
        return agent === 'slow' ? slow.promise : 1
      })
    })
    const [first, second, third] = ['slow', 'gone', 'fast'].map((agent) => sender.call(ready(agent), signal))
    expect([await codeOf(second), await third]).to.eql(['E_AGENT_MOVED', '1'])
    slow.resolve(2)
    expect([await first, batches]).to.eql(['2', [3]])
  })

  for (const [isSent, code] of [
    [false, 'E_PEER_UNREACHABLE'],
    [true, 'E_OUTCOME_UNKNOWN'],
  ])
    it(`fail with ${code} if they are cancelled ${isSent ? 'after' : 'before'} they are sent`, async () => {
      const cancelled = new AbortController()
      const sender = new CallSender(async function* (_, options) {
        if (isSent) options.onSend()
        setImmediate(() => cancelled.abort())
        await once(options.signal, 'abort')
        yield Promise.reject(new CodedError('E_ABORTED', 'cancelled'))
      })
      expect(await codeOf(sender.call(ready('a'), cancelled.signal))).to.equal(code)
    })
})
