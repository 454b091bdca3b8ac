import { expect } from 'chai'
import { joinCell } from '../../../../node/mesh/cell/members/join.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'

describe('a node that asks to join its cell', () => {
  it('names the way out when a connected member does not answer', async () => {
    const stop = new AbortController()
    await joinCell({
      incarnation: new Uint8Array(16),
      open: () => Promise.reject(new CodedError('E_TIMEOUT', 'no answer')),
      members: () => ['sleeper'],
      signal: stop.signal,
      log: { debug: () => undefined },
      onProblem: (problem) => stop.abort(problem),
    })
    expect(stop.signal.reason.hint).to.include('start the voters').and.include('`kairos recover`')
  })
})
