import { expect } from 'chai'
import { stateCodec } from '../../../../consensus/chain/index.ts'
import { applyAttestation } from '../../../../consensus/chain/attestations.ts'
import { Draft } from '../../../../consensus/chain/draft.ts'
import { checkGovernance } from '../../../helpers/chain/governance.ts'
import { keysOf, TestMesh, type TestNode } from './mesh.ts'

const at = (degrees: number) =>
  [Math.cos, Math.sin].map((part) => Math.trunc(0.99 * 2 ** 30 * part((degrees * Math.PI) / 180))) as [number, number]

describe('the arithmetic `sites`', () => {
  let mesh: TestMesh
  let nodes: TestNode[]
  const found = (version: 1 | 2) => {
    mesh = new TestMesh({ alpha: 3 }, {}, version)
    nodes = mesh.cell('alpha')
    mesh.advance()
  }
  const report = (node: number, degrees: number, omega?: number) =>
    mesh.report(nodes[node]!, at(degrees), undefined, 1, omega)
  const attestation = (sites: TestNode[]) => mesh.attest(mesh.attestation('alpha', { sites: keysOf(sites) }), nodes)
  const setPolicy = (policy: object) => {
    mesh.carry({ type: 'policy-set', policy })
    mesh.advance()
  }
  /** @returns whether the epoch of these reports is phase-locked, and the share of the weight that counts in it */
  const verdict = (...reports: Uint8Array[]) => {
    mesh.advance({ holds: () => reports })
    const { collapsed, reportingWeight, totalWeight } = mesh.advance().header.decision
    return [collapsed, reportingWeight / totalWeight]
  }

  it('counts a missing member as zero before the cell has attested any site', () => {
    found(2)
    expect(verdict(report(0, 0, 2))).to.deep.equal([false, 1 / 3])
    expect(verdict(report(0, 0, 2), report(1, 5, 2))).to.deep.equal([true, 2 / 3])
  })

  it('divides the weight among the attested sites, and gives none to other members', () => {
    found(2)
    mesh.advance({ pending: { attestations: [attestation(nodes.slice(0, 2))] } })
    expect(stateCodec.decode(stateCodec.encode(mesh.state))).to.deep.equal(mesh.state)
    expect(verdict(report(0, 0, 2), report(2, 0, 2))).to.deep.equal([false, 1 / 2])
    expect(verdict(report(0, 0, 2), report(1, 0, 2), report(2, 180, 2))).to.deep.equal([true, 1])
  })

  it('does not become phase-locked when the loss of a report moves the median between two others', () => {
    found(2)
    expect(verdict(report(0, 0, 2), report(1, 40, 2), report(2, 120, 2))).to.deep.equal([false, 1])
    expect(verdict(report(0, 0, 2), report(1, 40, 2))).to.deep.equal([false, 2 / 3])
  })

  it('counts only the rhythm with the most weight, or the one of the policy', () => {
    found(2)
    const mixed = () => verdict(report(0, 0, 3.5), report(1, 0, 3.5), report(2, 0, 2))
    expect(verdict(report(0, 0, 1), report(1, 0, 2), report(2, 0, 3))).to.deep.equal([false, 1 / 3])
    expect(mixed()).to.deep.equal([true, 2 / 3])
    setPolicy({ rhythm: 2 })
    expect(mixed()).to.deep.equal([false, 1 / 3])
    setPolicy({ rhythm: null })
    expect(mixed()).to.deep.equal([true, 2 / 3])
  })

  it('refuses sites that are not members', () => {
    found(2)
    const bytes = attestation(mesh.newCell('other', 1))
    expect(applyAttestation(new Draft(mesh.state), bytes, mesh.ports)).to.equal('E_ATTESTATION_SITES')
  })

  it('leaves an existing mesh as earlier releases compute it, until a motion switches it', () => {
    found(1)
    const rhythm = mesh.move(mesh.validators[0]!, { type: 'policy-set', policy: { rhythm: 2 } })
    expect(checkGovernance(mesh.state, rhythm, mesh.ports)).to.equal('E_GOVERNANCE_POLICY')
    expect(applyAttestation(new Draft(mesh.state), attestation(nodes), mesh.ports)).to.equal('E_ATTESTATION_SITES')
    expect(verdict(report(0, 0))).to.deep.equal([true, 1])
    setPolicy({ arithmetic: 'sites' })
    expect(verdict(report(0, 0, 2))).to.deep.equal([false, 1 / 3])
  })
})
