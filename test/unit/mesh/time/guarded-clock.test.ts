import { expect } from 'chai'
import { Confirmations } from '../../../../node/mesh/time/confirmations.ts'
import { GuardedClock } from '../../../../node/mesh/time/guarded-clock.ts'
import { sequenceOf } from '../../../../node/mesh/time/sequence.ts'
import { ReplayWindow } from '../../../../node/mesh/network/gossip/replay-window.ts'

const DAY = 86_400_000
const START = Date.UTC(2027, 0, 1)

function machine({ system, trustedMs, maxJumpMs = 7 * DAY }) {
  const time = { system, monotonic: 5 }
  const clock = new GuardedClock({ system: () => time.system, monotonic: () => time.monotonic, trustedMs, maxJumpMs })
  const pass = (ms) => Object.assign(time, { system: time.system + ms, monotonic: time.monotonic + ms })
  return { clock, time, pass }
}

describe('the guarded clock', () => {
  it('follows the machine after a downtime within the limit, at a first start, and without a limit', () => {
    for (const init of [{ trustedMs: START - 6 * DAY }, {}, { trustedMs: START - 300 * DAY, maxJumpMs: 0 }]) {
      const { clock } = machine({ system: START, ...init })
      expect([clock.now(), clock.jumpMs]).to.deep.equal([START, 0])
    }
  })

  it('goes on from the last trusted time after a large jump, until the jump is confirmed', () => {
    const { clock, pass } = machine({ system: START + 365 * DAY, trustedMs: START })
    pass(1000)
    expect([clock.now(), clock.trustedMs, clock.jumpMs]).to.deep.equal([START + 1000, START + 1000, 365 * DAY])
    clock.trust()
    expect([clock.now(), clock.jumpMs]).to.deep.equal([START + 365 * DAY + 1000, 0])
  })

  it('notices a jump while it runs, and trusts the machine again when its clock is set right', () => {
    const { clock, time } = machine({ system: START })
    time.system += 30 * DAY
    expect(clock.now()).to.equal(START)
    time.system = START + 50
    expect([clock.now(), clock.jumpMs]).to.deep.equal([START + 50, 0])
  })

  it('sees no jump when a clock that started in 1970 is set', () => {
    for (const trustedMs of [START, undefined]) {
      const { clock, time } = machine({ system: 1000, trustedMs })
      clock.now()
      time.system = START + DAY
      expect(clock.now()).to.equal(START + DAY)
    }
  })
})

describe('an unconfirmed clock', () => {
  it('has an earlier and a later end, whichever way the clock has jumped', () => {
    for (const system of [START + 40 * DAY, START - DAY, 0]) {
      const { clock } = machine({ system, trustedMs: START })
      const times = [clock.earliest(), clock.now(), clock.latest()]
      expect([clock.isUnconfirmed, ...times]).to.deep.equal([
        true,
        Math.min(system, START),
        START,
        Math.max(system, START),
      ])
    }
  })

  it('heals after a small step back, and never takes the later time back', () => {
    const { clock, pass } = machine({ system: START - 300_000, trustedMs: START })
    for (let minute = 0, last = 0; minute < 60; minute++, pass(60_000)) {
      expect(clock.latest()).to.be.above(last)
      last = clock.latest()
      if (minute !== 30) expect(clock.isUnconfirmed).to.equal(minute < 30)
    }
    expect(clock.latest()).to.equal(clock.system())
  })

  it('includes the times of its own cell, but not those of other operators', () => {
    const { clock, time } = machine({ system: START - DAY, trustedMs: START })
    clock.recall(START + DAY)
    clock.hear(START + 9 * DAY, false)
    expect(clock.latest()).to.equal(START + DAY)
    clock.hear(START + 5 * DAY, true)
    expect([clock.now(), clock.latest()]).to.deep.equal([START + DAY, START + 5 * DAY])
    time.system = START + 2 * DAY
    expect(clock.latest()).to.equal(time.system)
  })

  it('keeps what it has recorded for a whole period from its end, also after many more unconfirmed spans', () => {
    const { clock, time, pass } = machine({ system: START + 60 * DAY, trustedMs: START })
    const recorded = clock.now()
    expect(clock.cutoff(30 * DAY)).to.equal(START - 30 * DAY)
    clock.trust()
    for (let boot = 0; boot < 290; boot++, pass(DAY / 10)) {
      const right = time.system
      for (time.system of [0, right]) expect(clock.cutoff(30 * DAY)).to.be.at.most(recorded)
    }
    expect(clock.unconfirmedSpans.all).to.have.length(64)
    pass(2 * DAY)
    expect(clock.cutoff(30 * DAY)).to.be.above(recorded)
  })

  it('does not silence the gossip of its node once the clock is set', () => {
    const nanoseconds = (ms) => BigInt(ms) * 1_000_000n
    for (const days of [-400, 3, 400]) {
      const { clock, time } = machine({ system: START + days * DAY, trustedMs: START - DAY })
      const next = sequenceOf(Object.assign(clock, { remember: async () => undefined }))
      const peer = new ReplayWindow()
      for (const number of [nanoseconds(START - 2 * DAY), next()]) peer.accept('author', number)
      time.system = START
      clock.trust()
      const [number, horizon] = [next(), nanoseconds(START + 60_000)]
      expect(number < horizon).to.equal(true)
      expect([1, 2].map(() => peer.accept('author', number, horizon))).to.deep.equal([true, false])
    }
  })
})

describe('a jump of the clock', () => {
  const operators = ['own', 'b', 'c', 'd']

  it('is confirmed by one member of the own cell whose clock agrees', () => {
    expect(new Confirmations('own').heard('own', 2000, operators)).to.equal(true)
    expect(new Confirmations('own').heard('own', -30 * DAY, operators)).to.equal(false)
  })

  it('is confirmed by most other operators, and not by one of them or by a cell that does not count', () => {
    const confirmations = new Confirmations('own')
    const verdicts = ['b', 'b', 'guest', 'c'].map((cell) => confirmations.heard(cell, 0, operators))
    expect(verdicts).to.deep.equal([false, false, false, true])
  })
})
