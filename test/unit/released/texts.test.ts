import { expect } from 'chai'
import { errorBody } from '../../../node/base/host/errors.ts'
import { withoutSuggestion } from '../../../node/base/http/rights.ts'
import { problemOf } from '../../../node/mesh/chain/documents.ts'
import { aheadOfEpochs } from '../../../node/mesh/chain/wal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

describe('the refusal of a limited node', () => {
  it('gets back the details that it has lost on its way from a peer', () => {
    const refusal = new CodedError('E_FORBIDDEN', 'this node lacks the right kv.read; it is limited to pin.read')
    expect(errorBody(refusal).error.details).to.eql({ kind: 'limited-node' })
  })
})

describe('a sentence of this release can be reworded', () => {
  it('without changing the choice of a recovery', () => {
    expect(problemOf(aheadOfEpochs(4, 9)).details).to.eql({
      kind: 'epochs-missing',
    })
  })

  it('without showing a name to a token', () => {
    const error = new CodedError('E_NAME_UNKNOWN', 'no such name', {
      hint: 'try secret',
      details: { kind: 'similar-name' },
    })
    expect(errorBody(withoutSuggestion({ may: () => false }, error)).error).to.have.all.keys('code', 'message')
    expect(withoutSuggestion({}, error)).to.equal(error)
  })
})
