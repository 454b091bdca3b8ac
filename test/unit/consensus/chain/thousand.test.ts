import { expect } from 'chai'
import { applyBlock, checkBlock, openBlock, reportersAfter } from '../../../../consensus/chain/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { largeMesh } from './large-mesh.ts'

describe('epoch: a thousand reports', () => {
  inFull.it('are named, carried, verified and recomputed', () => {
    const mesh = largeMesh()
    const reports = mesh.nodes.map((node, at) => mesh.report(node, [2 ** 29, at * 1000]))
    mesh.advance({ holds: () => reports })
    const { bytes } = mesh.build()
    const block = openBlock(bytes)
    if (typeof block === 'string') throw new Error(block)
    expect(checkBlock(mesh.state, block, mesh.ports)).to.equal(undefined)
    expect(block.reports).to.have.length(mesh.nodes.length)
    expect(block.header.decision.reportingWeight).to.be.above(block.header.decision.totalWeight * 0.9999)
    expect(applyBlock(mesh.state, block).reporters).to.deep.equal(reportersAfter(mesh.state))
  })
})
