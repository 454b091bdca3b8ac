import { expect } from 'chai'
import { LinkedAbort } from '../../../protocols/shared/linked-abort.ts'

describe('a linked abort', () => {
  it('follows its parent until it is unlinked, also one that has aborted already', () => {
    const parent = new AbortController()
    const [linked, unlinked] = [new LinkedAbort(parent.signal), new LinkedAbort(parent.signal)]
    unlinked.unlink()
    parent.abort('over')
    const reasons = [linked, unlinked, new LinkedAbort(parent.signal)].map(({ signal }) => signal.reason as unknown)
    expect(reasons).to.deep.equal(['over', undefined, 'over'])
  })
})
