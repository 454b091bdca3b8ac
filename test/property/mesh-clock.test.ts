import { expect } from 'chai'
import { ForwardTime } from '../../node/mesh/time/mesh/forward-time.ts'
import { MemorySublevel } from '../helpers/storage/memory-sublevel.ts'
import { rounds, SEED } from '../helpers/seeds.ts'
import { Machine, VirtualMesh } from '../helpers/time/virtual-clocks.ts'
import { Dice } from '../simulation/dice.ts'
import { inFull } from '../helpers/in-full.ts'

const MINUTE = 60_000
/** Rounding of Unix milliseconds in a double. */
const EPSILON_MS = 0.002

function forSeeds(count: number, check: (random: (low: number, high: number) => number) => unknown) {
  return async () => {
    for (let seed = SEED; seed < SEED + rounds(count); seed++) {
      const dice = new Dice(seed)
      const random = (low, high) => dice.between(low, high)
      await Promise.try(check, random).catch((error) => {
        error.message = `TEST_SEED=${seed}: ${error.message}`
        throw error
      })
    }
  }
}

/** Each direction of each link has its own fixed delay, up to `delayMs`, and jitter with a long tail. */
function meshOf(random, sizes: number[], { delayMs = 0.2, hostSpreadMs = 10, followers = 0 } = {}) {
  const machine = (name) =>
    new Machine(name, {
      drift: random(-80e-6, 80e-6),
      hostAheadMs: random(-hostSpreadMs, hostSpreadMs),
      startsAt: random(0, 1000),
    })
  const cells = sizes.map((size, cell) => Array.from({ length: size }, (_, at) => machine(`${cell}-${at}`)))
  const others = Array.from({ length: followers }, (_, at) => machine(`follower-${at}`))
  const operators = cells.map((cell) => ({ weight: 1, validators: cell.map(({ name }) => name) }))
  const fixed = new Map()
  const delay = (from, to) =>
    fixed
      .set(from.name + to.name, fixed.get(from.name + to.name) ?? random(delayMs / 2, delayMs))
      .get(from.name + to.name) +
    delayMs * random(0, 1) ** 4
  const roster = (one) => ({ operators, leaders: others.includes(one) ? operators[0].validators : [] })
  const all = [...cells.flat(), ...others]
  return { cells, all, mesh: new VirtualMesh(all, roster, delay) }
}

function middleOf(values: number[]): [number, number] {
  const sorted = values.toSorted((a, b) => a - b)
  return [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]]
}

/** Fails if the median of the honest operators lies outside the bound of any of `machines`. */
function boundsHold(honest: Machine[][], machines = honest.flat()) {
  return (t: number) => {
    const clocks = honest.map((cell) => middleOf(cell.map((one) => one.aheadMs(t))))
    const ends = [0, 1].map((side) => middleOf(clocks.map((clock) => clock[side]))[side])
    for (const one of machines) {
      const errorMs = Math.max(...ends.map((end) => Math.abs(end - one.aheadMs(t))))
      if (!(errorMs <= one.bounds(t).boundMs + EPSILON_MS))
        expect.fail(`${one.name} is ${errorMs} ms off at ${t} ms, and states ${one.bounds(t).boundMs}`)
    }
  }
}

function spreadOf(machines: Machine[], t: number): number {
  const offsets = machines.map((one) => one.aheadMs(t))
  return Math.max(...offsets) - Math.min(...offsets)
}

function liesOf(random) {
  const shifted = (state, ms) => ({
    ...state,
    time: state.time + ms,
    host: state.host + ms,
    leewayMs: 0,
    hostErrorMs: 0,
  })
  return [
    (state) => shifted(state, 3_600_000),
    (state, asker) => shifted(state, Number.parseInt(asker.name) % 2 === 0 ? 1e6 : -1e6),
    (state) => ({ ...shifted(state, random(-50, 50)), rate: random(-0.002, 0.002) }),
    (state) => ({ ...state, leewayMs: random(0, 1) < 0.5 ? null : 1e9 }),
  ]
}

describe('the mesh clock under a virtual clock', () => {
  inFull.it(
    'encloses the honest median and UTC at all times, with drift, asymmetric delay and liars',
    forSeeds(8, (random) => {
      const sizes = Array.from({ length: random(0, 1) < 0.5 ? 4 : 7 }, () => (random(0, 1) < 0.2 ? 3 : 1))
      const delayMs = random(0, 1) < 0.5 ? 0.2 : 40
      const { cells, all, mesh } = meshOf(random, sizes, { delayMs })
      const honest = cells.slice(0, sizes.length === 4 ? 3 : 5)
      const lie = liesOf(random)[Math.floor(random(0, 4))]
      for (const one of all) one.hostErrorMs = 10
      for (const one of cells.slice(honest.length).flat()) one.lie = lie
      const look = boundsHold(honest)
      mesh.run(6 * MINUTE, (t) => {
        look(t)
        for (const one of honest.flat()) expect(Math.abs(one.aheadMs(t))).to.be.at.most(one.bounds(t).utcBoundMs)
      })
      for (const one of honest.flat()) expect(one.bounds(mesh.t).boundMs).to.be.below(20 + 5 * delayMs)
    }),
  )

  inFull.it(
    'agrees within a fraction of a millisecond on a quiet LAN, and so do followers',
    forSeeds(5, (random) => {
      const { cells, all, mesh } = meshOf(random, [3, 1, 1, 1], { followers: 2 })
      mesh.run(3 * MINUTE, boundsHold(cells, all))
      expect(spreadOf(all, mesh.t)).to.be.below(0.3)
      for (const one of cells.flat()) expect(one.bounds(mesh.t).boundMs).to.be.below(1.5)
    }),
  )

  inFull.it(
    'is not dragged away from UTC by two liars of seven',
    forSeeds(1, (random) => {
      const { cells, mesh } = meshOf(random, [1, 1, 1, 1, 1, 1, 1], { delayMs: 10 })
      for (const [liar] of cells.slice(5)) liar.lie = liesOf(random)[0]
      mesh.run(90 * MINUTE)
      expect(Math.abs(cells[0][0].aheadMs(mesh.t))).to.be.below(500)
    }),
  )

  it(
    'takes in a newcomer with a wrong clock within seconds, and is not moved by it',
    forSeeds(5, (random) => {
      const { all, mesh } = meshOf(random, [1], { hostSpreadMs: 0, followers: 1 })
      const pair = meshOf(random, [3], { hostSpreadMs: 0 })
      all[1].hostAheadMs = 500
      mesh.run(4000)
      expect(Math.abs(all[1].aheadMs(mesh.t))).to.be.below(2)

      const late = pair.all[2]
      Object.assign(late, { isDown: true, hostAheadMs: 3_600_000 })
      pair.mesh.run(MINUTE)
      Object.assign(late, { isDown: false, rounds: 0, nextRoundAt: pair.mesh.t })
      late.discipline.steer(late.moment(pair.mesh.t), {
        operators: [{ weight: 1, validators: ['a', 'b'] }],
        leaders: [],
      })
      expect(late.aheadMs(pair.mesh.t)).to.be.closeTo(3_600_000, 1)
      pair.mesh.run(3000)
      expect(spreadOf(pair.all, pair.mesh.t)).to.be.below(2)
      pair.mesh.run(10 * MINUTE, boundsHold(pair.cells))
      expect(Math.abs(late.aheadMs(pair.mesh.t))).to.be.below(50)
    }),
  )

  it(
    'ignores a step of one machine, and follows a step of all without breaking a bound',
    forSeeds(4, (random) => {
      const { cells, all, mesh } = meshOf(random, [1, 1, 1, 1])
      const stepMs = random(0, 1) < 0.5 ? 3_600_000 : -3_600_000
      mesh.run(MINUTE)
      all[0].hostAheadMs += stepMs
      mesh.run(2 * MINUTE, boundsHold(cells))
      expect(Math.abs(all[0].aheadMs(mesh.t))).to.be.below(50)
      for (const one of all.slice(1)) one.hostAheadMs += stepMs
      mesh.run(5 * MINUTE, boundsHold(cells))
      for (const one of all) expect(one.aheadMs(mesh.t)).to.be.closeTo(stepMs, 1100)
      expect(spreadOf(all, mesh.t)).to.be.below(5)
    }),
  )

  it(
    'widens its bound without a quorum, and measures anew after a suspend',
    forSeeds(4, (random) => {
      const { cells, all, mesh } = meshOf(random, [1, 1, 1, 1])
      const [sleeper, second, ...awake] = all
      mesh.run(3 * MINUTE)
      sleeper.isDown = second.isDown = true
      mesh.run(10 * MINUTE, boundsHold(cells, awake))
      expect(awake[0].discipline.stateAt(awake[0].monotonic(mesh.t))).to.equal('holdover')
      expect(awake[0].bounds(mesh.t).boundMs).to.be.above(100)

      sleeper.wake(mesh.t, 10 * MINUTE)
      expect(sleeper.bounds(mesh.t).boundMs).to.equal(Infinity)
      sleeper.isDown = second.isDown = false
      mesh.run(3 * MINUTE, boundsHold(cells, [sleeper]))
      expect(spreadOf(all, mesh.t)).to.be.below(1)
      expect(sleeper.bounds(mesh.t).boundMs).to.be.below(5)
    }),
  )

  it(
    'never shows an earlier time, through corrections, set clocks, power cuts and restarts',
    forSeeds(40, async (random) => {
      const store = new MemorySublevel()
      let [now, estimate, host, last] = [0, 1e12, 1e12, 0]
      let time = await ForwardTime.open(store, now)
      let peak = 0
      const pass = (ms) => {
        ;[now, estimate, host] = [now + ms, estimate + ms, host + ms]
        peak = Math.max(peak, estimate)
      }
      for (let step = 0; step < 600; step++) {
        const event = random(0, 1)
        pass(random(0, 3000))
        if (event < 0.01) estimate += random(-20_000, 20_000)
        else if (event < 0.02 && !time.isWaiting(estimate, now)) host += random(-20_000, 20_000)
        else if (event > 0.98) {
          const isWaiting = time.isWaiting(estimate, now)
          if (event > 0.995) await time.close()
          pass(random(0, 2000))
          // Time may go back only if the machine's clock does and no peer answers.
          const hasPeers = random(0, 1) < 0.5
          const fault = isWaiting ? 1 : random(0, 1)
          if (fault < 0.4) host += hasPeers ? random(-900_000, 900_000) : random(0, 900_000)
          if (fault > 0.2 && fault < 0.6) estimate -= random(0, 60_000)
          time = await ForwardTime.open(store, (now = 0))
          pass(random(0, 2000))
          time[hasPeers ? 'confirm' : 'resume']({ estimate, host, now }, peak - estimate)
          time.join(estimate)
        }
        await time.raise({ estimate, host, now }, true)
        if (time.isWaiting(estimate, now) && random(0, 1) < 0.9) continue
        await time.fix(estimate, now)
        const shown = time.show(estimate, now)
        expect(shown).to.be.at.least(last)
        last = shown
      }
      await time.reset(estimate, now)
      expect(time.read(estimate, now)).to.equal(estimate)
    }),
  )
})
