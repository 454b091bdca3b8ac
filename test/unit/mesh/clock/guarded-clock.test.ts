import { expect } from 'chai'
import { Confirmations } from '../../../../node/mesh/clock/confirmations.ts'
import { GuardedClock } from '../../../../node/mesh/clock/guarded-clock.ts'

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
