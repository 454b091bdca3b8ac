import { expect } from 'chai'
import { certificateCodec, checkFinal, partsCodec } from '../../../../consensus/chain/index.ts'
import { LIST } from '../../../../consensus/chain/block-codec.ts'
import { thinEpoch, WholeEpochs } from '../../../../node/mesh/chain/epochs/thin-epochs.ts'
import { TestMesh, TestNode } from '../../consensus/chain/mesh.ts'

describe('a thin epoch', () => {
  /** The epoch that carries a summary of so many sites, and the state before it. */
  function epochOf(count: number) {
    const mesh = new TestMesh({ a: 1 }, {}, 3)
    const sites = Array.from({ length: count }, (_, at) => new TestNode('a', `site-${at}`))
    const reports = sites.map((site) => mesh.report(site, [1000, 0], 1, 1, 5))
    const summary = mesh.summary('a', sites, reports)
    mesh.advance({ holds: () => [summary] })
    const before = mesh.state
    mesh.advance()
    const { bytes, block, certificate } = mesh.finals.at(-1)!
    const whole = { height: 2, value: block.value, block: bytes, certificate: certificateCodec.encode(certificate) }
    return { mesh, before, whole, thin: thinEpoch(whole) }
  }
  let large: ReturnType<typeof epochOf>
  before(() => (large = epochOf(1000)))

  it('is sent only for a large block', () => {
    const { whole, thin } = epochOf(3)
    expect(thin.block).to.deep.equal(whole.block)
    expect(large.thin.block.length).to.be.below(1024)
  })

  it('leads a follower to the same state, and is refused by a node that serves epochs', () => {
    const { mesh, before, thin } = large
    const check = (block: Uint8Array, mayBeThin: boolean) =>
      checkFinal(before, [block, thin.certificate, mayBeThin], mesh.ports.verify)
    expect(check(thin.block, true)).to.have.deep.property('state', mesh.state)
    expect(check(thin.block, false)).to.equal('E_EPOCH_LINKS')
    const governance = LIST.governance.encode([Uint8Array.of(1)])
    expect(check(partsCodec.encode({ ...partsCodec.decode(thin.block), governance }), true)).to.equal('E_EPOCH_LINKS')
  })

  it('is completed by the first peer that sends the block of its header', async () => {
    const { whole, thin } = large
    const client: any = {
      async *range(block: Uint8Array) {
        yield { block }
      },
    }
    const from = (...blocks: any[]) => new WholeEpochs(client, () => blocks).of(2, { ...whole, block: thin.block })
    const other = epochOf(3).whole.block
    expect((await from(thin.block, other, whole.block)).block).to.equal(whole.block)
    expect(await from(thin.block, other).catch((error) => error.code)).to.equal('E_EPOCH_THIN')
  })
})
