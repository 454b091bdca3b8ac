import { expect } from 'chai'
import { EpochReader, type EpochReaderInit } from '../../../../node/mesh/chain/epochs/epoch-reader.ts'
import { verifyExport } from '../../../../consensus/light/index.ts'
import { verifyBytes } from '../../../../protocols/shared/signature.ts'
import { TestChain } from '../../consensus/light/record.ts'

describe('an export of the chain', () => {
  it('whose way is to begin after the epoch itself is refused, and not blamed on what is kept', async () => {
    const final = { block: { header: { height: 4 } } }
    const localChain = { final: async () => final, state: { height: 4 }, onFinal: () => () => undefined }
    const reader = new EpochReader({ localChain } as unknown as EpochReaderInit)
    const error = await reader.export(4, 5).catch((thrown: unknown) => thrown)
    expect(error).to.include({
      code: 'E_INVALID_INPUT',
      message: 'the path to epoch 4 cannot begin at the later epoch 5',
    })
  })
})

describe('the way to the newest epoch', () => {
  it('is given as soon as the chain has begun at a checkpoint, though none was decided since', async () => {
    const mesh = new TestChain()
    const localChain = {
      state: mesh.state,
      onFinal: () => () => undefined,
      recoveries: [],
      chain: {
        epoch: (height: number) => mesh.epoch(height),
        set: (cid: Uint8Array) => mesh.set(cid),
        stateAt: async () => undefined,
      },
    }
    const reader = new EpochReader({ localChain, genesis: mesh.founding } as unknown as EpochReaderInit)
    while (mesh.state.height < 3) mesh.advance()
    localChain.state = mesh.state
    const trust = { mesh: mesh.mesh, now: mesh.state.time, verify: verifyBytes }
    expect(verifyExport(await reader.proof(1), trust).header.height).to.equal(3)
  })
})
