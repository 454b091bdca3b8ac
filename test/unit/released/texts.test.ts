import { expect } from 'chai'
import { errorBody } from '../../../node/base/host/errors.ts'
import { withoutSuggestion } from '../../../node/base/http/rights.ts'
import { problemOf } from '../../../node/mesh/chain/documents.ts'
import { aheadOfEpochs } from '../../../node/mesh/chain/wal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { readDetails } from '../../../protocols/shared/released-texts.ts'

describe('the sentences of released nodes', () => {
  it('become the details of an error', () => {
    const hint = 'parameters: cid; see /api/v1/openapi.json'
    const read = (code: string, message: string) => readDetails({ code, message, hint })
    const lacking = 'this node may have voted at heights before 9 or at it, and has only the epochs before 4'
    expect(read('E_MESH_WAL_AHEAD', lacking)).to.eql({ kind: 'epochs-missing' })
    expect(read('E_MESH_WAL_AHEAD', 'this node may have voted on epoch 4 and has no record of it')).to.equal(undefined)
    expect(read('E_PARAMETER', 'Unrecognized key: "tier"')).to.eql({ kind: 'unknown-parameter', subject: 'tier' })
    expect(read('E_PARAMETER', 'wait.copies: Too big')).to.eql({ kind: 'invalid-parameter', subject: 'wait.copies' })
  })
})

describe('a sentence of this release can be reworded', () => {
  it('without changing the choice of a recovery', () => {
    expect(readDetails({ ...problemOf(aheadOfEpochs(4, 9)), message: 'other words' })).to.eql({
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
