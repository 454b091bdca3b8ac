import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { commandBody, sealCommand } from '../../../consensus/chain/index.ts'
import { publishChainEvents } from '../../../node/mesh/chain/events.ts'
import { changeText, describeFailed } from '../../../node/mesh/chain/motions/rows.ts'
import { cidBytes, fakeChain, MESH_STATE, motionOf } from '../../helpers/chain/fake-mesh.ts'
import { EPOCH } from '../../helpers/chain/fake-chain-operations.ts'

const idOf = (fill: number) => Buffer.alloc(32, fill).toString('hex')

describe('events of the chain', () => {
  function watched(changes: Parameters<typeof fakeChain>[0] = {}) {
    const chain = fakeChain(changes)
    const told: [type: string, data: Record<string, unknown>][] = []
    publishChainEvents(chain, { publish: (type, data) => void told.push([type, data]) })
    return { chain, told }
  }

  it('tell of each epoch with its T_global and its decision', () => {
    const { chain, told } = watched()
    const head = cidBytes(8)
    chain.finish({ ...MESH_STATE, height: 8, head }, [], 2)
    const cid = CID.decode(head).toString()
    const epoch = { height: 8, cid, time: MESH_STATE.time, round: 2, reports: 2, t: [0.5, 0], collapsed: false }
    const tGlobal = { source: 'sensors', signal: null, value: 0.5, isLocked: false, epoch: 8 }
    expect(told).to.deep.equal([['epoch', { ...epoch, tGlobal }]])
  })

  it('tell when a motion is opened and carried, when it holds, and when it is closed without', () => {
    const { chain, told } = watched()
    const at = (height: number, ...motions: ReturnType<typeof motionOf>[]) =>
      chain.finish({ ...MESH_STATE, height, motions, validators: [{ key: motionOf(1).by, power: 1 }] })
    at(8, motionOf(1), motionOf(2))
    at(9, motionOf(1, { carried: 9 }), motionOf(2))
    at(11, motionOf(2))
    at(1008)
    expect(told.filter(([type]) => type === 'motion').map(([, data]) => data)).to.deep.equal([
      { height: 8, change: 'opened', id: idOf(1) },
      { height: 8, change: 'opened', id: idOf(2) },
      { height: 9, change: 'carried', id: idOf(1) },
      { height: 11, change: 'holds', id: idOf(1) },
      { height: 1008, change: 'closed', id: idOf(2), text: changeText(motionOf(2).change), state: 'lapsed' },
    ])
  })

  it('tell that a motion holds, or lapses, in that very epoch, though the state remembers it for a while', () => {
    const { chain, told } = watched()
    const motions = [motionOf(1, { carried: 9 }), motionOf(2, { expires: 10 })]
    for (const height of [9, 10, 11, 12, 13]) chain.finish({ ...MESH_STATE, height, motions })
    chain.finish({ ...MESH_STATE, height: 14, motions: [] })
    const changes = told.filter(([type]) => type === 'motion').map(([, { height, change, id }]) => [height, change, id])
    expect(changes.filter(([, change]) => change === 'holds' || change === 'closed')).to.deep.equal([
      [10, 'closed', idOf(2)],
      [11, 'holds', idOf(1)],
    ])
  })

  it('tell how a motion has ended which the state forgets in that very epoch', () => {
    const [motion, by] = [motionOf(1), new Uint8Array(32).fill(9)]
    const state = { ...MESH_STATE, validators: [motion.by, by].map((key) => ({ key, power: 1 })) }
    const about = { mesh: state.mesh, by, motion: motion.id }
    const commands = [
      { kind: 'vote', ...about, yes: false },
      { kind: 'withdraw', ...about },
      { kind: 'vote', ...about, motion: motionOf(2).id, yes: false },
    ] as const
    const ends = commands.map((one) =>
      describeFailed(motion, state, [sealCommand(commandBody(one), new Uint8Array(64))]),
    )
    expect(ends.map((end) => end.state)).to.deep.equal(['defeated', 'withdrawn', 'lapsed'])
  })

  it('name who contradicted itself, once that is in an epoch', async () => {
    const { chain, told } = watched()
    chain.finish({ ...MESH_STATE, height: 8 }, [new Uint8Array(1)])
    await Promise.resolve().then(() => undefined)
    const [row] = EPOCH.evidenceRows
    expect(told.at(-1)).to.deep.equal(['equivocation', { peerId: row?.key, kind: 'votes', height: 1200, epoch: 8 }])
  })

  it('go on when an epoch with evidence cannot be read again', async () => {
    const { chain, told } = watched({ epoch: () => Promise.reject(new Error('pruned')) })
    chain.finish({ ...MESH_STATE, height: 8 }, [new Uint8Array(1)])
    await Promise.resolve().then(() => undefined)
    chain.finish({ ...MESH_STATE, height: 9 })
    expect(told.map(([type]) => type)).to.deep.equal(['epoch', 'epoch'])
  })
})
