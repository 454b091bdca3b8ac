import { expect } from 'chai'
import * as fc from 'fast-check'
import { reportersAfter, type MeshState } from '../../../consensus/chain/index.ts'
import { recompute } from '../../../consensus/chain/reports.ts'
import { agree } from '../../../node/mesh/chain/epochs/epoch-ports.ts'
import { keysOf, TestMesh } from '../../unit/consensus/chain/mesh.ts'
import { inFull } from '../../helpers/in-full.ts'
import { rounds } from '../../helpers/seeds.ts'

const SEED = 39
const SIZES = { alpha: 3, beta: 2, gamma: 1 }
const NODES = 6

/** Most angles lie near the edge of agreement, where the loss of a report can matter. */
const site = fc.record({
  degrees: fc.oneof({ weight: 4, arbitrary: fc.integer({ min: 0, max: 60 }) }, fc.integer({ min: 0, max: 359 })),
  magnitude: fc.constantFrom(0.999, 0.999, 0.98, 0.9),
  omega: fc.constantFrom(2, 2, 2, 2, 2, Math.PI),
  isSite: fc.constantFrom(true, true, true, false),
})
const scene = fc.record({
  sites: fc.array(site, { minLength: NODES, maxLength: NODES }),
  weights: fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 3, maxLength: 3 }),
  rhythm: fc.constantFrom(null, 2),
})

function tOf({ degrees, magnitude }): [number, number] {
  const [radians, length] = [(degrees * Math.PI) / 180, magnitude * 2 ** 30]
  return [Math.trunc(length * Math.cos(radians)), Math.trunc(length * Math.sin(radians))]
}

describe('late and lost reports', () => {
  /** @returns the number of scenes that are not phase-locked, and that some subset of their reports calls phase-locked */
  async function forgedLocks(version: 1 | 2): Promise<number> {
    const mesh = new TestMesh(SIZES, {}, version)
    const keys = keysOf(mesh.nodes)
    const isForged = ({ sites, weights, rhythm }): boolean => {
      const isSite = (key: Uint8Array) => sites[keys.findIndex((one) => Buffer.compare(one, key) === 0)].isSite
      const operators = mesh.state.operators.map((one, at) => ({
        ...one,
        weight: weights[at],
        sites: one.members.filter(isSite),
      }))
      const before: MeshState = { ...mesh.state, operators, policy: { ...mesh.state.policy, rhythm } }
      const state = { ...before, reporters: reportersAfter(before) }
      const all = keys.map((author, at) => ({ author, epoch: 0, t: tOf(sites[at]), omega: sites[at].omega }))
      const isCollapsed = (mask: number) =>
        recompute(
          state,
          all.filter((_, at) => (mask >> at) & 1),
          agree,
        ).decision.collapsed
      return !isCollapsed(2 ** NODES - 1) && Array.from({ length: 2 ** NODES }, (_, mask) => mask).some(isCollapsed)
    }
    return (await fc.sample(scene, { seed: SEED, numRuns: version === 2 ? 200 : 20 })).filter(isForged).length
  }

  inFull.it('no subset of the reports phase-locks a mesh that all of them leave unlocked', async () => {
    expect(await forgedLocks(2)).to.equal(0)
  })

  it('the same search finds such subsets under the earlier arithmetic', async () => {
    expect(await forgedLocks(1)).to.be.above(0)
  })

  it('no schedule of arrivals at the validators gets a phase lock signed for sites that are 120° apart', async () => {
    const arrivals = fc.array(fc.array(fc.nat(7), { minLength: 4, maxLength: 4 }), { minLength: 4, maxLength: 4 })
    const property = fc.property(arrivals, (epochs) => {
      const mesh = new TestMesh({ alpha: 4 }, {}, 2)
      const sites = mesh.cell('alpha').slice(0, 3)
      const attestation = mesh.attest(mesh.attestation('alpha', { sites: keysOf(sites) }), mesh.nodes)
      mesh.advance({ pending: { attestations: [attestation] } })
      let late: Uint8Array[] = []
      for (const masks of epochs) {
        const reports = sites.map((node, at) =>
          mesh.report(node, tOf({ degrees: 120 * at, magnitude: 0.999 }), undefined, 1, 2),
        )
        const holds = (node) => [...late, ...reports.filter((_, at) => (masks[mesh.nodes.indexOf(node)]! >> at) & 1)]
        expect(mesh.advance({ holds }).header.decision.collapsed).to.equal(false)
        late = reports
      }
    })
    await fc.assert(property, { seed: SEED, numRuns: rounds(10) })
  })
})
