import { expect } from 'chai'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/index.ts'
import { lockedSensors } from '../../../../node/sensing/signals/acting/sensors.ts'
import { groupOf, rowsOf } from '../../../../node/sensing/signals/oscillators/group.ts'
import { wrapped } from '../../../../node/sensing/signals/oscillators/motion.ts'
import { Oscillator, weighBy } from '../../../../node/sensing/signals/oscillators/oscillator.ts'
import { PeerOscillators } from '../../../../node/sensing/signals/oscillators/peers.ts'
import { track } from '../../../../node/sensing/signals/oscillators/tracking.ts'
import { SlotSeries } from '../../../../node/sensing/signals/sites.ts'
import { oscillatorsCodec } from '../../../../protocols/oscillators/index.ts'
import { rounds, SEED } from '../../../helpers/seeds.ts'
import { Group, LIES, START_S, STARTS } from '../../../helpers/sensing/oscillators.ts'

const NEWS = { name: 'beat', rhythmHz: 1, turns: 0, hertz: 1, locked: false, follows: false }
const locks = ({ nodes }: Group): boolean[] => nodes.map(({ oscillator }) => oscillator.isLocked)

describe('ten oscillators, of which three lie', () => {
  for (const [at, [title, lie]] of Object.entries(LIES).entries())
    it(`meet within 1° in 30 cycles and keep their pace if the liars ${title}, and a tenth of the values is lost`, () => {
      const kinds = Object.values(STARTS)
      for (let round = 0; round < rounds(2); round++) {
        const seed = 1000 * SEED + 100 * at + round
        const random = mulberry32(seed)
        const start = round % 2 === 0 ? kinds[0]! : kinds[1 + (seed % 3)]!
        const starts = Array.from({ length: 7 }, (_, k) => start(k, random))
        const group = new Group({ seed, starts, liars: 3, lie, loss: 0.1 }).run(30)
        expect(group.spreadDegrees, `seed ${seed}`).to.be.below(1)
        expect(group.run(12).spreadDegrees, `seed ${seed}`).to.be.below(1)
        expect(group.nodes[0]!.oscillator.motion!.hertz, `seed ${seed}`).to.be.closeTo(1, 0.001)
        expect(locks(group), `seed ${seed}`).not.to.include(false)
      }
    }).timeout(rounds(5000, 5000))
})

describe('an oscillator', () => {
  it('joins a group without moving it or ending its lock', () => {
    const group = new Group({ seed: SEED, starts: [0.3, 0.3] }).run(12)
    for (const _ of [1, 2, 3]) group.add()
    for (let k = 0; k < 20; k++) expect(locks(group.run(1)).slice(0, 2)).to.deep.equal([true, true])
    for (const { oscillator } of group.nodes) expect(oscillator.motion!.turns).to.be.closeTo(0.3, 1e-6)
    expect(locks(group)).not.to.include(false)
  })

  it('is not locked alone, and loses its lock when more than a third fall silent', () => {
    expect(locks(new Group({ seed: SEED, starts: [undefined] }).run(30))).to.deep.equal([false])
    const group = new Group({ seed: SEED, starts: [0, 0, 0, 0] }).run(12)
    group.nodes[3]!.isOn = false
    expect(locks(group.run(10))[0]).to.equal(true)
    group.nodes[2]!.isOn = false
    expect(locks(group.run(10))[0]).to.equal(false)
    expect(locks(group.run(60))[0], 'once the silent ones are forgotten').to.equal(true)
  })

  it('returns to its rhythm once the liars that it met first are outweighed', () => {
    const group = new Group({ seed: SEED, starts: [0], liars: 3, lie: LIES['run ahead at a higher frequency']! }).run(
      40,
    )
    expect(group.nodes[0]!.oscillator.motion!.hertz).to.be.above(1.01)
    for (let k = 0; k < 6; k++) group.add()
    expect(group.run(80).nodes[0]!.oscillator.motion!.hertz).to.be.closeTo(1, 0.001)
  })

  it('gives an operator no more say for having more oscillators', () => {
    const weigh = weighBy(['a', 'b', 'c', 'd'].map((cell) => ({ cell, weight: 3 })))
    const at = (cell: string, turns: number, k = 0) => ({
      peerId: cell + k,
      cell,
      motion: { timeS: 0, turns, hertz: 1 },
    })
    const peers = [at('b', 0.1), at('c', 0.1), ...Array.from({ length: 50 }, (_, k) => at('d', 0.2, k))]
    const oscillator = new Oscillator(1, at('a', 0.1).motion)
    oscillator.step(1, { peers, sensors: [], hasSensors: false, weigh, self: at('a', 0) })
    expect(oscillator.motion!.turns).to.be.closeTo(0.1, 1e-9)
  })

  it('follows sensors only if their operators have a third of the weight', () => {
    const weigh = weighBy(['a', 'b', 'c', 'd'].map((cell) => ({ cell, weight: 1 })))
    const at = (cell: string, turns: number) => ({
      peerId: cell,
      cell,
      motion: { timeS: 0, turns, hertz: 1, steadyHertz: 1 },
    })
    const turnsWith = (...cells: string[]): number => {
      const oscillator = new Oscillator(1, at('a', 0.1).motion)
      const [peers, sensors] = [[at('b', 0.1), at('c', 0.1)], cells.map((cell) => at(cell, 0.4))]
      oscillator.step(1, { peers, sensors, hasSensors: true, weigh, self: at('a', 0) })
      return oscillator.motion!.turns
    }
    expect(turnsWith('d', 'd', 'd')).to.be.closeTo(0.1, 1e-9)
    expect(turnsWith('c', 'd')).to.be.closeTo(0.4, 1e-9)
  })

  it('shows no lag behind a sensor whose times are too coarse for it', () => {
    const motion = { timeS: 0, turns: 0, hertz: 50 }
    const [self, own] = [{ peerId: 'p', name: 'p', cell: 'one' }, new Oscillator(50, motion)]
    const group = groupOf({ self, own, heard: [], weigh: weighBy([]), nowS: 0 })!
    const rowAt = (boundMs: number) => rowsOf(group, { ...motion, turns: 0.25 }, 0, boundMs)[0]!
    expect(rowAt(10)).to.include({ lag: null, clocksTooCoarse: true })
    expect(rowAt(0.5).lag).to.deep.equal({ degrees: 90, ms: 5, errorDegrees: 9 })
  })

  it('keeps a bounded number of peers, and refuses a frequency far from the rhythm', () => {
    const peers = new PeerOscillators()
    const oscillators = Array.from({ length: 32 }, (_, k) => ({ ...NEWS, name: `n${k}` }))
    for (let k = 0; k < 300; k++) peers.hear(`p${k}`, { name: '', cell: '' }, { timeS: 1, slotS: 1, oscillators }, 0)
    expect(peers.names()).to.have.length(8192)
    peers.forget(61_000, () => true)
    expect(peers.names()).to.deep.equal([])
    const bytes = oscillatorsCodec.encode({ timeS: 1, slotS: 1, oscillators: [{ ...NEWS, hertz: 2 }] })
    expect(() => oscillatorsCodec.decode(bytes)).to.throw('too far from its rhythm')
  })
})

describe('oscillators beside sensors of the mains', () => {
  /** The mains wander by 30 mHz around 49.98 Hz. */
  const mainsAt = (timeS: number): number => {
    const t = timeS - START_S
    return 0.37 - 0.02 * t + ((0.03 * 200) / (2 * Math.PI)) * Math.sin((2 * Math.PI * t) / 200)
  }
  const hertzAt = (timeS: number): number => 50 + mainsAt(timeS + 0.5) - mainsAt(timeS - 0.5)

  /** Three sensors, whose slots arrive two seconds late. `hears` returns a phase in cycles, or undefined for silence. */
  function sensorsThat(hears: (timeS: number, site: number) => number | undefined) {
    const series = [0, 1, 2].map(() => new SlotSeries({ omega: 100 * Math.PI, slotUs: 1e6 }))
    return (timeS: number) => {
      const sites = series.map((one, k) => {
        const turns = hears(timeS - 2, k)
        const angle = 2 * Math.PI * (turns ?? 0)
        if (turns !== undefined)
          one.add({ number: timeS - 2, re: Math.cos(angle), im: Math.sin(angle), value: 1, boundMs: 0 })
        return { ...one, peerId: `s${k}`, name: `s${k}`, cell: 'one', isOwn: false, isStalled: turns === undefined }
      })
      return lockedSensors(sites, weighBy([])).flatMap((site) => {
        const motion = track(site, timeS)
        return motion === undefined ? [] : { ...site, motion }
      })
    }
  }

  for (const end of ['fall silent', 'hear noise'])
    it(`follow them while they are locked, and keep their pace when the sensors ${end}`, () => {
      const random = mulberry32(SEED)
      const endS = START_S + 70
      const sensors = sensorsThat((timeS, site) => {
        if (timeS < endS) return mainsAt(timeS) + (site - 1) / 18 + (random() - 0.5) / 180
        return end === 'hear noise' ? random() : undefined
      })
      const group = new Group({ seed: SEED, starts: [0.1, 0.6], rhythmHz: 50 }).run(45, sensors)
      const { oscillator } = group.nodes[0]!
      while (group.timeS < endS) {
        group.run(1, sensors)
        expect(360 * Math.abs(wrapped(oscillator.motion!.turns - mainsAt(group.timeS)))).to.be.below(9)
      }
      expect(oscillator.followsSensors).to.equal(true)
      group.run(25, sensors)
      expect(oscillator).to.include({ followsSensors: false, isLocked: true })
      expect(oscillator.motion!.hertz).to.be.closeTo(hertzAt(endS), 0.012)
      expect(group.spreadDegrees).to.be.below(0.01)
    })

  it('do not believe one sensor that takes a slot of its own and calls itself locked', () => {
    const standing = { state: 'collapsed', leftS: null, frequencyHz: null } as const
    const sensor = (peerId: string, slotUs: number) => {
      const series = new SlotSeries({ omega: 100 * Math.PI, slotUs })
      return { ...series, peerId, name: peerId, cell: 'one', isOwn: false, standing }
    }
    const liar = sensor('a', 2e6)
    expect(lockedSensors([liar, sensor('b', 1e6), sensor('c', 1e6)], weighBy([]))).to.deep.equal([])
    expect(lockedSensors([liar], weighBy([]))).to.deep.equal([liar])
  })

  it('are never steered by noise', () => {
    const random = mulberry32(SEED)
    const group = new Group({ seed: SEED, starts: [0.2, 0.2], rhythmHz: 50 }).run(80, sensorsThat(random))
    expect(group.nodes[0]!.oscillator.motion!.hertz).to.equal(50)
    expect(group.nodes[0]!.oscillator.motion!.turns).to.be.closeTo(0.2, 1e-6)
  })
})
