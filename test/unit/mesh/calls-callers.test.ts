import { expect } from 'chai'
import { callerOf } from '../../../node/mesh/calls/callers.ts'
import { limitedCaller } from '../../../node/extras/state/tokens/caller.ts'
import { headCodec } from '../../../protocols/calls/wire.ts'

describe('the caller behind a call of a peer', () => {
  it('keeps the signer of its token, so that the report of a theft cancels its jobs', async () => {
    const node = { load: async () => ({ callerOf: (holder) => limitedCaller({ ...holder, policy: () => undefined }) }) }
    const sent = { route: '', token: { name: 'ci/1', signer: 'desk', subject: 'ci', rights: ['job.run'] } }
    const { token } = headCodec.decode(headCodec.encode(sent))
    const caller = await callerOf(node as never, { name: 'laptop', role: 'light' } as never, token)
    expect(caller).to.include({ tokenName: 'ci/1', tokenSigner: 'desk' })
  })
})
