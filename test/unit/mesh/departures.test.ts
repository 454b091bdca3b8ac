import assert from 'node:assert/strict'
import { LIGHT_RIGHTS } from '../../../node/base/host/member-limit.ts'
import { askFeatures, listUnknown } from '../../../node/mesh/departures/losses.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

describe('what a node that cannot be asked may have', () => {
  it('follows from its role and its rights', () => {
    assert.match(listUnknown('full').join(), /content.*memory.*folders.*tallies.*readings/)
    assert.match(listUnknown('light', LIGHT_RIGHTS).join(), /^content[^,]*,changes of folders[^,]*$/)
    assert.match(listUnknown('light', ['signal.keep:heat']).join(), /^readings[^,]*$/)
    assert.match(listUnknown('witness').join(), /^content[^,]*$/)
    assert.deepEqual([listUnknown('relay'), listUnknown('light', ['kv.read'])], [[], []])
  })
})

describe('a feature that fails while a node goes', () => {
  const fail = ({ handIn }) => handIn && Promise.reject(new CodedError('E_DISK_FULL', 'no room', { hint: 'make room' }))

  it('counts as a loss, and the others are still asked', async () => {
    const losses = await askFeatures(fail, new AbortController().signal)
    assert.ok(losses.length > 1)
    assert.deepEqual(losses[0], { code: 'E_DISK_FULL', message: 'no room', remedy: { text: 'make room', actions: [] } })
  })

  it('is no loss that could be given up if the caller has gone', () =>
    assert.rejects(askFeatures(fail, AbortSignal.abort()), { name: 'AbortError' }))
})
