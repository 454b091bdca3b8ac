import { expect } from 'chai'
import { checkBlock } from '../../../../consensus/chain/check-block.ts'
import type { CommitCertificate } from '../../../../wasm/bft/types.ts'
import { TestMesh } from './mesh.ts'

describe('checking a block against the certificate that this node holds', () => {
  it('verifies only the precommits that the held certificate lacks or has differently', () => {
    const mesh = new TestMesh({ a: 1, b: 1, c: 1, d: 1 })
    mesh.advance()
    const { block } = mesh.build()
    const carried = block.precommits!
    const verifications = (held: CommitCertificate | null): number => {
      let count = 0
      const verify: typeof mesh.ports.verify = (...claim) => ++count > 0 && mesh.ports.verify(...claim)
      expect(checkBlock(mesh.state, block, { ...mesh.ports, verify }, held)).to.equal(undefined)
      return count
    }
    const [first, ...others] = carried.signatures
    const other = new Uint8Array(64)
    const withFirst = (change: object) => ({ ...carried, signatures: [{ ...first!, ...change }, ...others] })
    expect([null, { ...carried, round: 1 }, carried].map(verifications)).to.deep.equal([8, 8, 0])
    const differing = [
      { ...carried, signatures: others },
      withFirst({ signature: other }),
      withFirst({ extension: undefined }),
      withFirst({ extension: { ...first!.extension, bytes: other } }),
      withFirst({ extension: { ...first!.extension, signature: other } }),
    ]
    expect(differing.map(verifications)).to.deep.equal([2, 2, 2, 2, 2])
  })
})
