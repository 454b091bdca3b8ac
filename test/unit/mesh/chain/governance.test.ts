import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { Motions, type MotionsInit } from '../../../../node/mesh/chain/governance.ts'
import { requireReadable } from '../../../../node/mesh/chain/reports/sites.ts'
import { MESH_STATE, motionOf, peerIdOf } from '../../../helpers/chain/fake-mesh.ts'
import { TestNode } from '../../consensus/chain/mesh.ts'

describe('motions', () => {
  it('replace a member of an earlier release only when it is absent, because the chain may need its vote', () => {
    const [kept, old] = [new TestNode('a', 'kept').key, new TestNode('a', 'old').key]
    const validators = [kept, old].map((key) => ({ key, power: 1 }))
    const operators = [{ cell: 'a', members: [kept, old] }]
    const move = (isOldConnected: boolean) => () =>
      requireReadable({ type: 'cell-members', cell: 'a', members: [kept] }, {
        state: { ...MESH_STATE, operators, validators, nextValidators: validators },
        naming: { isConnected: (key) => key === kept || isOldConnected },
        libp2p: { getPeers: () => [] },
        membership: { isOutdated: (peerId) => peerId === peerIdOf(old), member: () => ({ name: 'old' }) },
      } as any)
    expect(move(true)).to.throw('need an upgrade before they can read this motion: old')
    expect(move(false)).not.to.throw()
  })

  it('name a reference only when a member of each cell has seen its sleeping member upgraded', () => {
    const [first, second] = [new TestNode('a', 'first').key, new TestNode('a', 'second').key]
    const state = {
      ...MESH_STATE,
      policy: { arithmetic: 'sites' },
      operators: [{ cell: 'a', members: [first, second] }],
    }
    const move = (ofFirst: string, ofSecond: string) => () =>
      requireReadable({ type: 'policy-set', policy: { reference: 'auto' } }, {
        state,
        naming: { isConnected: () => true },
        libp2p: { getPeers: () => [] },
        membership: { isOutdated: () => false, self: { cell: 'b' } },
        headsOf: (peerId) => ({ 'member-commands': peerId === peerIdOf(first) ? ofFirst : ofSecond }),
      } as any)
    expect(move('2:8,3:7', '1:8,3:7')).to.throw('cannot read this motion: a member of the cell a')
    expect(move('2:8,3:7', '1:8')).to.throw('cannot read this motion: a member of the cell a')
    expect(move('2:8,3:7', '1:8,3:8')).not.to.throw()
  })

  const listed = (height: number) => {
    const motions = [motionOf(1), motionOf(2, { carried: 9 }), motionOf(3, { expires: 10 })]
    const localChain = { state: { ...MESH_STATE, height, motions } }
    const naming = { named: (key: Uint8Array) => ({ peerId: peerIdOf(key), name: '' }) }
    const rows = new Motions({ localChain, naming } as unknown as MotionsInit).list()
    return rows.map(({ id }) => Number(`0x${id.slice(0, 2)}`))
  }

  it('are listed until they hold or have lapsed, though the state remembers them for a while', () => {
    expect([9, 10, 11].map(listed)).to.deep.equal([[1, 2, 3], [1, 2], [1]])
  })

  it('refuse a vote that came too late for an epoch as soon as that is known', async () => {
    const privateKey = await generateKeyPair('Ed25519')
    const validators = [{ key: privateKey.publicKey.raw, power: 1 }]
    const told: ((final: object, state: object) => void)[] = []
    const localChain = {
      state: { ...MESH_STATE, height: 9, validators, motions: [motionOf(1)] },
      application: { pending: { putGovernance: () => undefined } },
      onFinal: (listener: (typeof told)[number]) => (told.push(listener), () => told.splice(0)),
    }
    const published = Promise.withResolvers<void>()
    const motions = new Motions({ privateKey, localChain, publish: published.resolve } as unknown as MotionsInit)
    const vote = motions.vote('01'.repeat(32), true).catch((error: Error) => error)
    await published.promise
    const without = { block: { governance: [] } }
    told[0]!(without, { ...localChain.state, height: 10 })
    told[0]!(without, { ...localChain.state, height: 11, motions: [motionOf(1, { expires: 11 })] })
    expect(await vote).to.include({ code: 'E_MOTION_REFUSED' })
    expect(told).to.deep.equal([])
  })
})
