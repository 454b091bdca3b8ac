import { expect } from 'chai'
import { hearOthers, waitMsOf } from '../../../../node/mesh/chain/reports/hear-others.ts'
import type { FollowProgress } from '../../../../node/mesh/chain/sync/sync-peers.ts'

const MINUTE = 60_000
const alone = { height: 5, validators: 1, knowsPeers: false, genesisAgeMs: 60 * MINUTE }

describe('a validator that comes back', () => {
  it('waits for as long as it takes where it can decide nothing alone, and not at all where it knows nobody', () => {
    expect(waitMsOf(alone)).to.equal(0)
    expect(waitMsOf({ ...alone, validators: 4 })).to.be.above(24 * 60 * MINUTE)
    expect(waitMsOf({ ...alone, knowsPeers: true })).to.be.within(1_000, MINUTE)
  })

  it('gives others time to dial it where only key and genesis are left, but not at its very first start', () => {
    expect(waitMsOf({ ...alone, height: 0 })).to.be.above(30_000)
    expect(waitMsOf({ ...alone, height: 0, genesisAgeMs: 1_000 })).to.equal(0)
  })

  it('goes on when nobody answers in time, when it has all that others have, or when it is stopped', async () => {
    const never = new Promise<void>(() => undefined)
    const progress = { height: 5 } as FollowProgress
    const signal = new AbortController().signal
    await hearOthers({ answered: never, current: never, progress }, 1, signal)
    await hearOthers({ answered: Promise.resolve(), current: Promise.resolve(), progress }, MINUTE, signal)
    await hearOthers({ answered: Promise.resolve(), current: never, progress }, MINUTE, AbortSignal.abort())
  })
})
