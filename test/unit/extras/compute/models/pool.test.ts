import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Pool } from '../../../../../node/extras/compute/models/pool.ts'
import { rank } from '../../../../../node/extras/compute/models/ranking.ts'
import { collect } from '../../../../helpers/collect.ts'
import { eventually } from '../../../../helpers/processes.ts'

const NEVER = new AbortController().signal
const modelOf = (name: string, size = 40) => ({
  name,
  cid: name,
  manifest: { task: 'embedding', files: { a: { size } } },
})

/** The engines answer when the job's `held` resolves. That of the model `broken` does not start, and the answer `die` ends one. */
function poolOf(idleMs = 60_000) {
  const start = async ({ name }) => {
    if (name === 'broken') throw new CodedError('E_ENGINE', 'it has crashed')
    const { promise: ended, resolve } = Promise.withResolvers()
    async function* run(job) {
      const answer = await job.held
      if (answer !== 'die') return yield { answer }
      void setImmediate(new CodedError('E_ENGINE', 'it has ended')).then(resolve)
      throw new CodedError('E_ENGINE', 'it has interrupted its answer')
    }
    return { pid: 1, ended, stop: async () => resolve(undefined), run }
  }
  const pool = new Pool({ memoryBytes: 100, idleMs, copy: async () => ({ release() {} }), start, onCrash() {} })
  const ask = (model, held?, signal = NEVER) =>
    collect(pool.run(model, { held }, signal)).then(
      () => 'ok',
      (error) => error.code,
    )
  return { pool, ask, states: () => pool.list().map(({ name, state }) => `${name} ${state}`) }
}

describe('the loaded models of a node', () => {
  it('give way to a new one, the least recently used first, but not while they are in use', async () => {
    const { ask, states } = poolOf()
    for (const name of 'abac') await ask(modelOf(name))
    expect(states()).to.deep.equal(['a loaded', 'c loaded'])
    const held = Promise.withResolvers()
    const running = ask(modelOf('a'), held.promise)
    expect([await ask(modelOf('d', 70)), await ask(modelOf('e', 101))]).to.deep.equal([
      'E_MODEL_BUSY',
      'E_MODEL_MEMORY',
    ])
    held.resolve(1)
    expect([await running, await ask(modelOf('d', 70))]).to.deep.equal(['ok', 'ok'])
  })

  it('are unloaded when they are idle', async () => {
    const { ask, states } = poolOf(1)
    expect(await ask(modelOf('a'))).to.equal('ok')
    await eventually('it is unloaded', () => states().length === 0)
  })

  it('let 32 requests wait, and a request that is cancelled frees its place', async () => {
    const { pool, ask } = poolOf()
    const [held, cancel] = [Promise.withResolvers(), new AbortController()]
    const asked = Array.from({ length: 33 }, (_, at) =>
      ask(modelOf('a'), held.promise, at === 5 ? cancel.signal : NEVER),
    )
    expect(await ask(modelOf('a'))).to.equal('E_MODEL_BUSY')
    cancel.abort(new CodedError('E_CLIENT_GONE', 'gone'))
    expect(await asked[5]).to.equal('E_CLIENT_GONE')
    asked[5] = ask(modelOf('a'))
    held.resolve(1)
    expect(new Set(await Promise.all(asked))).to.deep.equal(new Set(['ok']))
    expect(pool.list()[0]).to.include({ running: 0, waiting: 0 })
  })

  it('are unloaded before a request learns that their engine has died', async () => {
    const { ask, states } = poolOf()
    expect([await ask(modelOf('a'), 'die'), states()]).to.deep.equal(['E_ENGINE', []])
    expect(await ask(modelOf('a'))).to.equal('ok')
  })

  it('are failing after three crashes', async () => {
    const { ask, states } = poolOf()
    for (let crash = 0; crash < 3; crash++) {
      expect(states()).to.deep.equal([])
      expect(await ask(modelOf('broken'))).to.equal('E_ENGINE')
    }
    expect(states()).to.deep.equal(['broken failing'])
  })

  it('decide where a request goes', () => {
    const member = (
      peerId: string,
      { state = undefined, waiting = 0, formats = ['gguf'], freeBytes = 10, ...flags },
    ) => {
      const loaded = state === undefined ? [] : [{ cid: 'm', state, running: 0, waiting }]
      return {
        peerId,
        state: { formats, freeBytes, loaded },
        isSelf: false,
        isHolder: false,
        isInRegion: true,
        ...flags,
      }
    }
    const best = [
      member('loaded', { state: 'loaded' }),
      member('busy', { state: 'loaded', waiting: 3 }),
      member('far', { state: 'loaded', isInRegion: false }),
      member('holder', { isHolder: true }),
      member('room', {}),
      member('full', { freeBytes: 0 }),
      member('failing', { state: 'failing' }),
    ]
    const all = [member('no engine', { formats: [] }), ...best.toReversed()]
    expect(rank(all, { cid: 'm', format: 'gguf', bytes: 5 })).to.deep.equal(best)
  })
})
