import { getPriority } from 'node:os'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect } from 'chai'
import { sharedBarrier } from '../../../../../node/extras/compute/agents/shared-barrier.ts'
import { methodsOfScript } from '../../../../../node/extras/compute/agents/calls.ts'
import { Engine } from '../../../../../node/extras/compute/agents/engine.ts'
import { blameOf, Retries } from '../../../../../node/extras/compute/agents/retries.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { inFull } from '../../../../helpers/in-full.ts'

describe('a failed step of an agent', () => {
  /** Fails at every try for an hour. @returns the times of the tries, and whether the input was set aside */
  function tried(blame) {
    const [retries, times] = [new Retries(), [0]]
    while (times.at(-1) < 3_600_000) {
      if (!retries.failed('input', blame, times.at(-1))) return { times, isAside: true }
      times.push(retries.notBefore('input'))
    }
    return { times, isAside: false }
  }

  it('is tried three times with growing pauses if the script is at fault', () => {
    expect(tried('script')).to.deep.equal({ times: [0, 1000, 5000], isAside: true })
  })

  it('outlasts any outage, and waits five minutes for something unavailable', () => {
    expect(tried('outage').isAside).to.equal(false)
    expect(tried('unavailable').times.at(-1)).to.be.within(300_000, 340_000)
  })

  inFull.it(
    'is not blamed on the script after a passing error of a skill, even if the script wraps the error',
    async () => {
      const engine = new Engine(Date.now)
      const source = `export default { poll: (code, me) => me.call(code).catch(() => { throw new Error('no') }) }`
      const guest = {
        code: 'code',
        script: () => ({ main: 'a.js', files: { 'a.js': source } }),
        opening: () => ({ name: 'a', index: null, args: {}, state: [] }),
        call: ({ skill }) => Promise.reject(new CodedError(skill, 'failed')),
        log() {},
      }
      try {
        const expected = { E_NO_QUORUM: 'outage', E_CONTENT_NOT_FOUND: 'unavailable', E_FORBIDDEN: 'script' }
        for (const [arg, blame] of Object.entries(expected))
          expect(await engine.run(guest, { method: 'poll', arg, from: null }).catch(blameOf)).to.equal(blame)
      } finally {
        await engine.stop()
      }
    },
  )
})

describe('the read barrier of agents', () => {
  it('gives all who call during one read the next, and starts that even if the first hangs', async () => {
    const reads = []
    const barrier = sharedBarrier(() => new Promise((resolve) => reads.push(resolve)))
    const first = barrier()
    while (reads.length < 1) await nextTurn()
    const later = [barrier(), barrier()]
    while (reads.length < 2) await nextTurn()
    reads[0]()
    expect(await Promise.race([later[0].then(() => 'later'), first.then(() => 'first')])).to.equal('first')
    reads[1]()
    await Promise.all(later)
    expect(reads).to.have.length(2)
  })
})

describe('the runner of agents', () => {
  inFull.it('has the priority of its node, so that it does not starve on a busy machine', async () => {
    const engine = new Engine(Date.now)
    try {
      const script = { main: 'a.js', files: { 'a.js': 'export default { greet() {} }' } }
      expect(await methodsOfScript(engine, 'code', () => script)).to.deep.equal(['greet'])
      expect(getPriority(engine.pid)).to.equal(getPriority())
    } finally {
      await engine.stop()
    }
  })
})
