import { expect } from 'chai'
import { setTimeout as delay } from 'node:timers/promises'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import type { LocalPin } from '../../../../node/files/content/pins/index.ts'
import { Observer } from '../../../../node/files/pins/status.ts'
import { reasonOf } from '../../../../node/files/pins/tracker/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cellOf, cidOf, pin } from '../../consensus/cell-state/pins.ts'

const { signal } = new AbortController()

describe('pins: what is seen of a copy', () => {
  const own = async (held: Pick<LocalPin, 'state' | 'error'> | undefined) => {
    const replica = cellOf('A')
    pin(replica, 1, { min: 1, max: 1, allocations: [peer('A')] })
    const observer = new Observer({
      cell: { tree: replica.tree },
      mesh: { self: peer('A'), nameOf: String } as never,
      local: { get: async () => held as LocalPin | undefined },
      tracker: { statusOf: () => undefined },
      proofs: { provenAt: () => undefined, badCopies: () => [] },
    })
    const { copies } = await observer.status(pinOf(replica.tree, cidOf(1))!, { local: true }, signal)
    return [copies[0]?.status, copies[0]?.reason?.code]
  }

  it('here is what the store has of it, and why it failed', async () => {
    expect(await own({ state: 'pinned' })).to.deep.equal(['pinned', undefined])
    expect(await own({ state: 'pinning' })).to.deep.equal(['pin_queued', undefined])
    expect(await own(undefined)).to.deep.equal(['unexpectedly_unpinned', 'storage'])
    const failed = (code: string) => own({ state: 'failed', error: { code, message: '' } })
    expect(await failed('E_DAG_TOO_LARGE')).to.deep.equal(['pin_error', 'too_large'])
    expect(await failed('E_STORAGE_IO')).to.deep.equal(['pin_error', 'storage'])
  })

  it('waits once for a silent holder in a list, also while other lists begin', async () => {
    const replica = cellOf('AB')
    pin(replica, 1, { min: 1, max: 1, allocations: [peer('B')] })
    let asked = 0
    async function* ask(_peer, _params, until: AbortSignal) {
      asked += 1
      await delay(60_000, undefined, { signal: until })
      yield {}
    }
    const observer = new Observer({
      cell: { tree: replica.tree },
      mesh: { self: peer('A'), nameOf: String, ask },
      proofs: { provenAt: () => undefined, badCopies: () => [] },
    } as never)
    const page = [pinOf(replica.tree, cidOf(1))!]
    const askedAfter = async (options: { isContinued: boolean; waitMs: number }) => {
      const [status] = await observer.statuses(page, { local: false, ...options }, signal)
      expect(status!.copies[0]!.status).to.equal('cluster_error')
      return asked
    }
    expect(await askedAfter({ isContinued: false, waitMs: 5 })).to.equal(1)
    await observer.statuses([], { local: false, isContinued: false }, signal)
    expect(await askedAfter({ isContinued: true, waitMs: 5 })).to.equal(1)
    expect(await askedAfter({ isContinued: true, waitMs: 10 }), 'a longer wait').to.equal(2)
    expect(await askedAfter({ isContinued: false, waitMs: 5 }), 'a new list').to.equal(3)
  })

  it('says that a holder could not be reached by whichever protocol', () => {
    for (const code of ['E_BLOCKS_DIAL', 'E_DIAL_FAILED', 'E_PEER_UNREACHABLE'])
      expect(reasonOf(new CodedError(code, '')).code).to.equal('dial_failed')
    expect(reasonOf(new CodedError('E_QUOTA', '')).code).to.equal('quota')
  })
})
