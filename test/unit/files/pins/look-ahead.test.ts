import { expect } from 'chai'
import { lookingAhead } from '../../../../node/files/pins/add/look-ahead.ts'

describe('the wait for the pins of many files', () => {
  it('asks about them together, and again only about those that were not whole', async () => {
    const asked: string[] = []
    const statusOf = (cid: string) => ({ cid, copies: [{ status: cid === 'c' ? 'pinning' : 'pinned' }] })
    const pins = {
      statusesOf: async (cids: string[]) => (asked.push(cids.join('')), cids.map(statusOf)),
      operations: { status: async (cid: string) => (asked.push(cid), statusOf(cid)) },
    }
    const look = lookingAhead(pins as never, [...'abcd'], {} as never)
    const seen: string[] = []
    for (const at of [0, 1, 2, 2, 3]) seen.push((await look(at)).cid)
    expect([seen.join(''), asked]).to.deep.equal(['abccd', ['abcd', 'cd', 'c']])
  })

  it('asks about one at a time while a holder is away', async () => {
    const asked: string[] = []
    const statusOf = (cid: string) => ({ cid, copies: [{ status: 'pinned' }, { status: 'unreachable' }] })
    const pins = {
      statusesOf: async (cids: string[]) => (asked.push(cids.join('')), cids.map(statusOf)),
      operations: { status: async (cid: string) => (asked.push(cid), statusOf(cid)) },
    }
    const look = lookingAhead(pins as never, [...'abcde'], {} as never)
    for (const at of [0, 1, 2, 3, 4]) await look(at)
    expect(asked).to.deep.equal(['abcde', 'bcde', 'c', 'd', 'e'])
  })
})
