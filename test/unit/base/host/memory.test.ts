import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { setImmediate as turn } from 'node:timers/promises'
import { Engine } from '../../../../node/extras/compute/agents/engine.ts'
import { ProgramMemory, programMemory } from '../../../../node/base/host/memory.ts'
import { beside, Runner } from '../../../../node/extras/compute/sandbox/runner.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { needs } from '../../../helpers/systems.ts'

const MIB = 2 ** 20
const { signal } = new AbortController()
const container = (nodeMib = 100) => new ProgramMemory(512 * MIB, () => nodeMib * MIB)

describe('the memory for programs', () => {
  it('is what the limit leaves beside the node and its runners', () => {
    expect(container().freeBytes).to.equal(304 * MIB)
    expect(container(300).freeBytes).to.equal(148 * MIB)
    expect(new ProgramMemory(128 * MIB, () => 0).totalBytes).to.equal(0)
  })

  it('lets requests wait in their order until they fit', async () => {
    const [memory, admitted] = [container(), [] as number[]]
    const release = await memory.reserve(200 * MIB, signal)
    for (const mib of [150, 10]) void memory.reserve(mib * MIB, signal).then(() => admitted.push(mib))
    await turn()
    expect(admitted).to.deep.equal([])
    release()
    await turn()
    expect(admitted).to.deep.equal([150, 10])
  })

  it('lets the next request pass when a waiting one is aborted', async () => {
    const [memory, halt] = [container(), new AbortController()]
    await memory.reserve(200 * MIB, signal)
    const [large, small] = [memory.reserve(200 * MIB, halt.signal), memory.reserve(4 * MIB, signal)]
    halt.abort('halted')
    expect(await large.catch((reason) => reason)).to.equal('halted')
    await small
    expect(memory.freeBytes).to.equal(100 * MIB)
  })

  it('grants a request that can never fit when it is alone, and tells the listeners', async () => {
    const [memory, seen] = [container(), [] as number[]]
    memory.onReserved(() => seen.push(memory.freeBytes))
    await memory.reserve(1024 * MIB, signal)
    expect(seen).to.deep.equal([0])
  })

  inFull.it('is taken from the agents that were used least recently when a job reserves it', async () => {
    const engine = new Engine(Date.now)
    const files = { 'a.js': 'export default { fill() { globalThis.kept = new Uint8Array(10 * 2 ** 20) } }' }
    const guests = ['old', 'new'].map((name) => ({
      code: 'code',
      script: () => ({ main: 'a.js', files }),
      opening: () => ({ name, index: null, args: {}, state: [] }),
      call: async () => {},
      log() {},
    }))
    try {
      for (const guest of guests) await engine.run(guest, { method: 'fill', from: null })
      expect(engine.awake).to.equal(2)
      const release = await programMemory().reserve(programMemory().totalBytes, signal)
      release()
      expect(guests.map((guest) => engine.isAwake(guest))).to.deep.equal([false, true])
    } finally {
      await engine.stop()
    }
  })

  it('is taken from a runner before the node when the kernel runs out', async function () {
    needs(this, 'Linux')
    const runner = new Runner('low')
    const script = beside(import.meta.resolve('../../../../node/extras/compute/sandbox/runner.ts'), 'job-worker')
    runner.open({ script, onMessage() {}, onEnd() {} })
    const score = readFileSync(`/proc/${runner.pid}/oom_score_adj`, 'latin1')
    await runner.stop()
    expect(score).to.equal('1000\n')
  })
})
