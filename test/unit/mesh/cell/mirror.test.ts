import { mock } from 'node:test'
import { setImmediate as turn, setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { fromSorted, initialState, layered, set, type Tree } from '../../../../consensus/cell-state/index.ts'
import { WriteBehind } from '../../../../node/mesh/cell/log/write-behind.ts'
import { Pause } from '../../../../protocols/shared/pause.ts'
import { inFull } from '../../../helpers/in-full.ts'

const stateAt = (index: number) => ({ ...initialState(), applied: { index, term: 1, time: 0 } })

describe('cell: checkpoints of the state', () => {
  function store(fails = false) {
    const written: number[] = []
    const save = async (_tree: Tree, index: number) => {
      if (fails) throw new Error('no space')
      written.push(index)
    }
    return { written, mirror: new WriteBehind({ save }) }
  }

  it('writes only the last of the states that come together', async () => {
    const { written, mirror } = store()
    await mirror.push(stateAt(1), 1)
    await mirror.push(stateAt(2), 1)
    await mirror.settled()
    expect(written).to.deep.equal([2])
  })

  inFull.it('writes a steady trickle of minor changes seldom, and other changes at its usual pace', async () => {
    const checkpoints = async (isMinor: boolean, mayTrickle = true) => {
      let count = 0
      const mirror = new WriteBehind({ save: async () => void count++ }, 2)
      const clock = mock.method(performance, 'now', () => 0)
      try {
        // Timers of the same length fire in order, so one pace passes between two changes.
        for (let index = 1; index <= 60; index++)
          await mirror.push(stateAt(index), 9, isMinor, mayTrickle).then(() => delay(2))
        await mirror.settled()
      } finally {
        clock.mock.restore()
      }
      return count
    }
    expect(await checkpoints(true)).to.be.within(9, 12)
    expect(await checkpoints(false)).to.be.at.least(30)
    expect(await checkpoints(true, false), 'a trickle of pins').to.be.at.least(30)
  })

  inFull.it('makes the next entries wait while too much is unwritten', async () => {
    const { written, mirror } = store()
    const value = new Uint8Array(4096)
    const tree = fromSorted(Array.from({ length: 7000 }, (_, at) => [`key-${10_000 + at}`, value] as const))
    await mirror.push({ ...stateAt(1), tree }, 7000)
    expect(written).to.deep.equal([1])
  })

  it('puts a checkpoint off while a burst lasts, and no longer', async () => {
    const clock = mock.method(Pause.prototype, 'for', () => turn())
    try {
      const { written, mirror } = store()
      for (let index = 1; index <= 40; index++) await mirror.push(stateAt(index), 300, true, false).then(() => turn())
      for (let pace = 0; pace < 4; pace++) await turn()
      expect(written).to.have.lengthOf(2)
      expect(written[0]).to.be.within(29, 32)
    } finally {
      clock.mock.restore()
    }
  })

  it('bounds the replay after a crash, and the memory of recent values', async () => {
    const { written, mirror } = store()
    const value = new Uint8Array(4096)
    let tree = layered(initialState().tree)
    for (let at = 0; at < 32_000; at++) tree = set(tree, `pin/${at}`, value)
    await mirror.push({ ...stateAt(1), tree }, 32_000, true)
    expect(written, 'entries wait for the checkpoint').to.deep.equal([1])
    const clock = mock.method(Pause.prototype, 'for', () => turn())
    try {
      for (let index = 2; index <= 8; index++) await mirror.push(stateAt(index), 32_768, true).then(() => turn())
      await mirror.settled()
      expect(written[1]).to.be.within(5, 6)
    } finally {
      clock.mock.restore()
    }
  })

  it('what comes while it writes follows, and whoever waits gets all of it', async () => {
    const { written, mirror } = store()
    const pushes = Array.from({ length: 5 }, (_, at) => mirror.push(stateAt(at + 1), 0))
    const settled = mirror.settled()
    await mirror.push(stateAt(6), 0)
    await Promise.all([...pushes, settled])
    await mirror.settled()
    expect(written.at(-1)).to.equal(6)
  })

  it('who waits does not wait for what comes later, however much that is', async () => {
    const gates: PromiseWithResolvers<void>[] = []
    const save = () => {
      const gate = Promise.withResolvers<void>()
      gates.push(gate)
      return gate.promise
    }
    const mirror = new WriteBehind({ save })
    await mirror.push(stateAt(1), 0)
    const settled = mirror.settled()
    await turn()
    await mirror.push(stateAt(2), 0)
    gates[0]!.resolve()
    await settled
    const later = mirror.settled()
    await turn()
    expect(gates, 'the second is on its way').to.have.lengthOf(2)
    gates[1]!.resolve()
    await later
  })

  it('a write that failed is told to whoever comes next, and nothing more is taken', async () => {
    const { mirror } = store(true)
    await mirror.push(stateAt(1), 0)
    expect(await mirror.settled().catch(String)).to.equal('Error: no space')
    expect(await mirror.push(stateAt(2), 0).catch(String)).to.equal('Error: no space')
  })
})
