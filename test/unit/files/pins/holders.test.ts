import { expect } from 'chai'
import { askHolder } from '../../../../node/files/pins/holders.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cidOf } from '../../consensus/cell-state/pins.ts'

const { signal } = new AbortController()
const peerId = peer('B')
const cids = Array.from({ length: 600 }, (_, number) => cidOf(number))
const copy = { peerId, status: 'pinned', reason: null, attempts: 0, since: '', progress: null }

describe('pins: asking a holder', () => {
  async function asked(askCopies) {
    const calls = { together: 0, singly: 0 }
    const mesh = {
      askCopies: async (_peer, some) => ((calls.together += 1), askCopies(some)),
      async *ask(_peer, { cid }) {
        calls.singly += 1
        yield { cid, copies: [copy] }
      },
    }
    const said = await askHolder({ mesh, peerId, silent: new Map(), signal }, cids)
    return { ...calls, pinned: cids.filter((cid) => said.get(cid).copy?.status === 'pinned').length }
  }
  const failing = (code) => () => Promise.reject(new CodedError(code, ''))

  it('asks about 500 pins at once, and believes nothing about a pin that has no row', async () => {
    const result = await asked((some) => some.slice(1).map((cid) => ({ cid, copies: [copy] })))
    expect(result).to.deep.equal({ together: 2, singly: 0, pinned: 598 })
  })

  it('believes nothing about the pins of a question that is refused', async () => {
    expect(await asked(failing('E_PARAMETER'))).to.deep.equal({ together: 2, singly: 0, pinned: 0 })
  })

  it('does not ask again a holder that cannot be reached', async () => {
    expect(await asked(failing('E_PEER_UNREACHABLE'))).to.deep.equal({ together: 1, singly: 0, pinned: 0 })
  })
})
