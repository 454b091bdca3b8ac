import { expect } from 'chai'
import { initialState } from '../../../../../consensus/cell-state/index.ts'
import { keep } from '../../../../../node/extras/compute/jobs/results.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'

describe('the pin of a job’s result', () => {
  const keepDespite = (code: string) => {
    const node = {
      cellState: { tree: initialState().tree, submit: () => Promise.reject(new CodedError(code, 'no room')) },
      membership: { self: { peerId: 'self' } },
      clock: { latest: () => 0 },
      log: { forComponent: () => ({ warn() {} }) },
    }
    return keep(node, ['bafkqaaa'], 'job result').catch((error) => error.code)
  }

  it('fails while the cell has not decided, so that the job is not reported as done', async () => {
    expect(await keepDespite('E_OUTCOME_UNKNOWN')).to.equal('E_OUTCOME_UNKNOWN')
  })

  it('returns the reason of a refusal', async () => {
    expect(await keepDespite('E_STATE_FULL')).to.equal('no room')
  })
})
