import { expect } from 'chai'
import { createChainOperations, chainReasons } from '../../../node/mesh/chain/operations.ts'
import type { Parts } from '../../../node/base/host/node-context.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { ALPHA_2, fakeParts } from '../../helpers/cell/fake-cell.ts'
import {
  fakeChain,
  KEY_1,
  KEY_2,
  MESH_STATE,
  MOTION_ROW,
  motionOf,
  peerIdOf,
  type FakeChain,
} from '../../helpers/chain/fake-mesh.ts'
import { CHAIN, MOTION } from '../../helpers/chain/fake-chain-operations.ts'

const refusal = (promise: Promise<unknown>) =>
  promise.then(
    () => expect.fail('it should have been refused'),
    (error: unknown) => error as CodedError,
  )
const withMotions = (...ids: string[]) =>
  fakeChain({ state: { ...MESH_STATE, motions: ids.map((id) => motionOf(0, { id: Buffer.from(id, 'hex') })) } })
const partsOf = (chain: FakeChain) => ({ ...fakeParts(undefined).parts, chain }) as unknown as Parts

describe('the chain as the handlers see it', () => {
  const operationsOf = (chain: FakeChain) => createChainOperations(partsOf(chain))

  it('has no keys as bytes: the members of a new operator are peer ids', async () => {
    const [motion] = await operationsOf(fakeChain()).motions()
    expect(motion).to.deep.equal({ ...MOTION_ROW, change: { ...MOTION_ROW.change, members: [ALPHA_2] } })
    expect(JSON.stringify(motion)).to.contain(ALPHA_2)
  })

  it('takes the members of a new operator by peer id, known here or not, and by name, in the order of their keys', async () => {
    const chain = fakeChain()
    const unknown = peerIdOf(KEY_1)
    const change = { type: 'operator-set', name: 'Delta', cell: 'delta', weight: 3 } as const
    await operationsOf(chain).move({ ...change, members: [unknown, 'alpha-2'] }, { effectiveAt: 90 })
    const members = [KEY_1, KEY_2].sort(Buffer.compare)
    expect(chain.calls).to.deep.equal([['move', { ...change, members }, { effectiveAt: 90 }]])
  })

  it('passes on a change without members as it is', async () => {
    const chain = fakeChain()
    await operationsOf(chain).move({ type: 'operator-remove', cell: 'delta' }, {})
    expect(chain.calls).to.deep.equal([['move', { type: 'operator-remove', cell: 'delta' }, {}]])
  })

  it('refuses a member that is neither a peer id nor a known name, saying where both are', async () => {
    const change = { type: 'operator-set', name: 'Delta', cell: 'delta', weight: 3 } as const
    const error = await refusal(operationsOf(fakeChain()).move({ ...change, members: ['omega-9'] }, {}))
    expect(error.code).to.equal('E_PEER_ID_INVALID')
    expect(error.hint).to.contain('kairos peers').and.contain('kairos id')
  })

  it('votes on the one motion whose id begins so', async () => {
    const chain = withMotions(MOTION)
    await operationsOf(chain).vote('7f3', false)
    expect(chain.calls).to.deep.equal([['vote', MOTION, false]])
  })

  it('votes on none where no id begins so, or more than one', async () => {
    const chain = withMotions(MOTION, MOTION.replace('7f3a', '7f3b'))
    expect((await refusal(operationsOf(chain).vote('aa', true))).code).to.equal('E_MOTION_UNKNOWN')
    const two = await refusal(operationsOf(chain).vote('7f3', true))
    expect([two.code, two.hint]).to.deep.equal(['E_INVALID_INPUT', 'give a longer prefix of the id'])
    expect(chain.calls).to.deep.equal([])
  })

  it('makes a node not ready by its problem or when it is far behind, and by nothing else', () => {
    const reasons = (changes: Partial<typeof CHAIN>) =>
      chainReasons({ chain: fakeChain({ chain: { ...CHAIN, ...changes } }) })
    const problem = { code: 'E_NO_QUORUM', message: 'validators are missing' }
    expect(reasons({ problem })).to.deep.equal(['the chain: validators are missing (E_NO_QUORUM)'])
    expect(reasons({ behind: 500 })).to.deep.equal(['the chain here is 500 epochs behind'])
    expect(reasons({ behind: 3 })).to.deep.equal([])
    expect(reasons({ height: 0, time: null, t: null, magnitudeSquared: null, collapsed: null })).to.deep.equal([])
  })
})
