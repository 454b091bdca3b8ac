import { expect } from 'chai'
import { expectsPeers } from '../../../node/ops/status/expects-peers.ts'

const SURVIVOR = { generation: 1, role: 'leader', voters: ['two'], learners: [] }

function expects({
  operators = 1,
  bootstrap = ['/ip4/127.0.0.1/tcp/1'],
  status,
  founder = 'two',
  added = 0,
  weight = 1,
}) {
  const operator = { cell: 'home', founders: [{ role: 'full', peerId: founder }] }
  return expectsPeers({
    membership: {
      self: { cell: 'home', peerId: 'two' },
      genesis: { operators: Array.from({ length: operators }, () => operator) },
    },
    chain: {
      state: {
        operators: [
          { cell: 'home', weight: 1 },
          ...Array.from({ length: operators + added - 1 }, () => ({ cell: 'other', weight })),
        ],
      },
    },
    config: { network: { bootstrap } },
    cell: status && { status },
  })
}

describe('whether a node expects peers', () => {
  it('expects none on a founder or on the only member of a recovered cell', () => {
    expect(expects({ bootstrap: [], status: { ...SURVIVOR, generation: 0 } })).to.equal(false)
    expect(expects({ status: SURVIVOR })).to.equal(false)
  })

  it('expects none on the member that is left when the founder has gone', () => {
    expect(expects({ founder: 'one', status: { ...SURVIVOR, generation: 0 } })).to.equal(false)
    expect(expects({ founder: 'one', status: { ...SURVIVOR, generation: 0, role: 'none' } })).to.equal(true)
  })

  it('expects them again when the recovered cell has grown, or when the mesh has other operators', () => {
    expect(expects({ status: { ...SURVIVOR, learners: ['four'] } })).to.equal(true)
    expect(expects({ status: { ...SURVIVOR, voters: ['two', 'four'] } })).to.equal(true)
    expect(expects({ operators: 2, status: SURVIVOR })).to.equal(true)
    expect(expects({ added: 1, founder: 'one', status: { ...SURVIVOR, generation: 0 } })).to.equal(true)
  })

  it('expects none while an operator without a vote is off', () => {
    expect(expects({ added: 1, weight: 0, bootstrap: [] })).to.equal(false)
  })

  it('expects them on any other node that has bootstrap addresses', () => {
    expect(expects({})).to.equal(true)
    expect(expects({ status: { ...SURVIVOR, generation: 0 } })).to.equal(true)
    expect(expects({ status: { ...SURVIVOR, role: 'none' } })).to.equal(true)
  })
})
