import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect } from 'chai'
import type { CID } from 'multiformats/cid'
import { inTurn } from '../../../../node/files/content/block-service.ts'

describe('the checks of fetched blocks', () => {
  it('hash two large blocks at a time, also after a failure, and let no small one wait', async () => {
    const running: PromiseWithResolvers<boolean>[] = []
    const check = inTurn(() => running[running.push(Promise.withResolvers()) - 1]!.promise)
    const results = Promise.allSettled(
      [2 ** 20, 2 ** 20, 2 ** 20, 9].map((size) => check({} as CID, new Uint8Array(size))),
    )
    await nextTurn()
    expect(running).to.have.length(3)
    const [small, first, second] = running
    first!.reject(new Error('an unknown hash'))
    await nextTurn()
    expect(running).to.have.length(4)
    for (const one of [small, second]) one!.resolve(true)
    running[3]!.resolve(false)
    const outcomes = (await results).map((one) => (one.status === 'fulfilled' ? one.value : 'failed'))
    expect(outcomes).to.deep.equal(['failed', true, false, true])
  })
})
