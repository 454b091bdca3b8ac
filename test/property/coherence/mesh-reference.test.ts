import { expect } from 'chai'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { START_S } from '../../helpers/sensing/signal-sites.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'
import {
  driftingMains,
  largeMesh,
  shifted,
  smallMesh,
  type Grid,
  type Part,
} from '../../helpers/sensing/virtual-grid.ts'

function seeded(title: string, test: (random: () => number, mains: Grid) => void): void {
  it(title, () => {
    for (let round = 0; round < rounds(1); round++) {
      const random = mulberry32(SEED + round)
      test(random, driftingMains(random))
    }
  })
}

/** The verdicts of every fourth slot. */
function verdicts(mesh: ReturnType<typeof smallMesh>, from: number, to: number) {
  return Array.from({ length: (to - from) >> 2 }, (_, at) => mesh.verdictAt(from + 4 * at))
}

const ALL_AGREE = { isLocked: true, dissenters: [] }
const LAST_DISSENTS = { isLocked: true, dissenters: [3] }
const distinct = (all: unknown[]) => [...new Set(all.map((one) => JSON.stringify(one)))].map((one) => JSON.parse(one))
const lockedShare = (all: { isLocked: boolean }[]) => all.filter(({ isLocked }) => isLocked).length / all.length

describe('sites that are compared with the mesh, on drifting mains with 3° of timing noise', () => {
  seeded('lock with the 33rd slot and stay locked, whatever their lags are', (random, mains) => {
    const mesh = smallMesh({ random, parts: [mains, mains, mains, mains] })
    expect(mesh.verdictAt(31).isLocked).to.equal(false)
    expect(mesh.reading(0).warmUpS).to.equal(1)
    expect(distinct(verdicts(mesh, 32, 200))).to.eql([ALL_AGREE])
    expect(mesh.reading(0).warmUpS).to.equal(0)
  })

  seeded('stay locked while all fall by 0.2 Hz in 10 s, and measure the fall', (random, mains) => {
    const falling = shifted(mains, 60, -0.2, 10)
    const mesh = smallMesh({ random, parts: [falling, falling, falling] })
    expect(distinct(verdicts(mesh, 40, 120))).to.eql([ALL_AGREE])
    mesh.runTo(120)
    expect(mesh.reading(0).frequency).to.include({ fromMs: 1000 * (START_S + 101), toMs: 1000 * (START_S + 120) })
    expect(mesh.reading(0).frequency!.hz).to.be.closeTo(50 + (falling(120) - falling(101)) / 19, 0.003)
  })

  seeded('stay locked if each site loses a tenth of its slots, and gossip another tenth', (random, mains) => {
    const mesh = smallMesh({ random, parts: [mains, mains, mains, mains], loss: 0.1 })
    expect(lockedShare(verdicts(mesh, 120, 300))).to.equal(1)
  })

  seeded('never lock on noise, although a liar echoes each listener', (random) => {
    const mesh = smallMesh({ random, parts: ['noise', 'noise', 'echo'] })
    for (let slot = 0; slot < 300; slot += 3) {
      mesh.runTo(slot)
      expect(mesh.reading(0)).to.include({ emissary: 0, master: 0, frequency: null })
    }
  })

  seeded('name an island of 0.15 Hz within four slots, and stay locked', (random, mains) => {
    const mesh = smallMesh({ random, parts: [mains, mains, mains, shifted(mains, 100, 0.15)] })
    expect(mesh.verdictAt(100)).to.eql(ALL_AGREE)
    expect(distinct(verdicts(mesh, 104, 200))).to.eql([LAST_DISSENTS])
  })

  seeded('name an island of 0.01 Hz within twenty slots', (random, mains) => {
    const mesh = smallMesh({ random, parts: [mains, mains, mains, shifted(mains, 100, 0.01)] })
    expect(distinct(verdicts(mesh, 120, 180))).to.eql([LAST_DISSENTS])
  })

  for (const [deed, part] of Object.entries<Part>({ 'hears noise': 'noise', 'lies to block': 'blocker' }))
    seeded(`stay locked while one of four ${deed}, and that one dissents`, (random, mains) => {
      const mesh = smallMesh({ random, parts: [mains, mains, mains, part] })
      expect(distinct(verdicts(mesh, 32, 140))).to.eql([LAST_DISSENTS])
    })

  seeded('never lock while two run 0.05 Hz apart from the other two', (random, mains) => {
    const other = shifted(mains, 0, 0.05)
    expect(lockedShare(verdicts(smallMesh({ random, parts: [mains, mains, other, other] }), 0, 200))).to.equal(0)
  })

  it('seldom lock on three unrelated grids with a liar who echoes each listener', () => {
    const all = Array.from({ length: rounds(12) }, (_, round) => {
      const random = mulberry32(SEED + round)
      const parts: Part[] = [driftingMains(random), driftingMains(random), driftingMains(random), 'echo']
      const mesh = smallMesh({ random, parts })
      return [60, 110, 160, 210].map((slot) => mesh.verdictAt(slot))
    })
    expect(lockedShare(all.flat())).to.be.below(0.1)
  })
})

describe('the sites of a large mesh, whose cells hand on one steady site', () => {
  seeded('lock across three phases in 64 cells, on answers of under 12 kB', (random, mains) => {
    const mesh = largeMesh({ random, cells: 64, sitesOfCell: 2, gridOf: () => mains })
    mesh.roundAt(40)
    for (const cell of [0, 31, 63]) for (const site of [0, 1]) expect(mesh.t(cell, site)).to.be.above(0.99)
    expect(mesh.answer(0, 0).length).to.be.below(12_000)
  })

  seeded('keep their lock when the steady site islands, and that site loses its own', (random, mains) => {
    // The site is the steadiest of its cell only by chance, so each takes its turn.
    for (const island of [0, 1, 2, 3]) {
      const gridOf = (cell, site) => (cell === 0 && site === island ? shifted(mains, 45, 0.15) : mains)
      const mesh = largeMesh({ random, cells: 2, sitesOfCell: 4, gridOf })
      for (const end of [40, 50]) mesh.roundAt(end)
      const locked = [0, 1].flatMap((cell) => [0, 1, 2, 3].map((site) => mesh.t(cell, site) > 0.98))
      expect(locked).to.eql(locked.map((_, at) => at !== island))
    }
  })

  seeded('keep their lock beside an island in a cell of three, whichever site has sent last', (random, mains) => {
    for (const island of [0, 1, 2])
      for (const from of [51, 54, 57]) {
        const gridOf = (cell, site) => (cell === 0 && site === island ? shifted(mains, from, 0.15) : mains)
        const mesh = largeMesh({ random, cells: 1, sitesOfCell: 3, gridOf, unsentOf: (site) => [0, 1, 5][site] })
        for (const end of [50, 60, 70, 80]) {
          mesh.roundAt(end)
          const healthy = [mesh.t(0, (island + 1) % 3), mesh.t(0, (island + 2) % 3)]
          expect(Math.min(...healthy), `slot ${end}, island ${island} from ${from}`).to.be.above(0.98)
          if (end >= 70) expect(mesh.t(0, island)).to.equal(0)
        }
      }
  })

  seeded('keep their lock beside an island in a cell of three whose third site is late', (random, mains) => {
    const gridOf = (_, site) => (site === 1 ? shifted(mains, 60, 0.15) : mains)
    const mesh = largeMesh({ random, cells: 1, sitesOfCell: 3, gridOf, unsentOf: (site) => [0, 0, 9][site] })
    mesh.roundAt(80)
    expect([0, 1, 2].map((site) => mesh.t(0, site) > 0.98)).to.eql([true, false, true])
  })

  seeded('keep their lock although an island ends with a slot that all others have lost', (random, mains) => {
    const gridOf = (_, site) => (site === 4 ? shifted(mains, 0, 0.15) : mains)
    const mesh = largeMesh({ random, cells: 1, sitesOfCell: 5, gridOf, unsentOf: (site) => (site === 4 ? 4 : 0) })
    for (const end of [75, 76, 80]) {
      for (const site of mesh.sites[0]!.slice(0, 4)) site.isStalled = end === 76
      mesh.roundAt(end)
    }
    expect([0, 1, 2, 3, 4].map((site) => mesh.t(0, site) > 0.98)).to.eql([true, true, true, true, false])
  })

  seeded('do not wait for a site whose slots are far behind', (random, mains) => {
    const gridOf = (cell, site) => (cell === 0 && site === 0 ? shifted(mains, 75, 0.15) : mains)
    const mesh = largeMesh({ random, cells: 1, sitesOfCell: 5, gridOf, unsentOf: (site) => (site === 4 ? 20 : 0) })
    mesh.roundAt(80)
    expect([0, 1, 2, 3].map((site) => mesh.t(0, site) > 0.98)).to.eql([false, true, true, true])
  })

  seeded('never count their own slots as another site’s', (random, mains) => {
    const mesh = largeMesh({ random, cells: 1, sitesOfCell: 2, gridOf: (_, site) => shifted(mains, 0, 0.05 * site) })
    mesh.roundAt(60)
    expect([mesh.t(0, 0), mesh.t(0, 1)]).to.eql([0, 0])
  })

  seeded('do not let the steady site stand for sites that have stalled', (random, mains) => {
    const mesh = largeMesh({ random, cells: 2, sitesOfCell: 4, gridOf: () => mains })
    mesh.roundAt(40)
    for (const site of mesh.sites[1]!.slice(2)) site.isStalled = true
    mesh.roundAt(50)
    expect(mesh.t(0, 0)).to.be.above(0.99)
    mesh.sites[1]![1]!.isStalled = true
    mesh.roundAt(60)
    expect(mesh.t(0, 0)).to.equal(0)
  })

  seeded('hear one member of each cell, and keep their lock while the next one takes over', (random, mains) => {
    const mesh = largeMesh({ random, cells: 2, sitesOfCell: 3, members: 3, gridOf: () => mains })
    mesh.roundAt(40)
    expect(mesh.roundAt(50)).to.eql(['full-0-0', 'full-1-0'])
    mesh.nodes.find(({ peerId }) => peerId === 'full-1-0')!.isDown = true
    const spoke = [60, 70, 80, 90].map((end) => {
      const members = mesh.roundAt(end)
      expect(mesh.t(0, 0)).to.be.above(0.99)
      return members
    })
    expect(spoke.at(-1)).to.eql(['full-0-0', 'full-1-1'])
  })

  seeded('keep their lock although the first member of a cell hands on noise', (random, mains) => {
    const mesh = largeMesh({ random, cells: 2, sitesOfCell: 3, members: 2, gridOf: () => mains })
    mesh.nodes.find(({ peerId }) => peerId === 'full-1-0')!.view.beginRound = () => {
      const bytes = Uint8Array.from({ length: 128 }, () => 2 + 254 * random())
      return {
        omega: 100 * Math.PI,
        slotUs: 1e6,
        share: 1,
        phases: { last: mesh.sites[1]![0]!.series.newest!.number, bytes },
      }
    }
    for (const end of [40, 50, 60]) {
      expect(mesh.roundAt(end)).to.include('full-1-1')
      expect(mesh.t(0, 0)).to.be.above(0.99)
    }
  })
})
