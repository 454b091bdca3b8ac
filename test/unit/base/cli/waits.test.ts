import { expect } from 'chai'
import { mock } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Waits } from '../../../../node/base/cli/waits.ts'
import { until } from '../../../helpers/until.ts'

describe('a wait of a command', () => {
  const NEVER = new Promise(() => {})
  let said: string[]
  let waits: Waits
  beforeEach(() => {
    said = []
    waits = new Waits((line) => said.push(line), 5)
  })

  it('is not named if it ends soon, and passes its result on', async () => {
    // A busy machine may stall for longer than the patience, so the clock stands still while the wait begins.
    const nowMs = performance.now()
    const clock = mock.method(performance, 'now', () => nowMs)
    const short = waits.during('the node', Promise.resolve(7))
    clock.mock.restore()
    expect(await short).to.equal(7)
    void waits.during('the cell', NEVER)
    await until(() => said.length > 0)
    expect(said).to.deep.equal(['Waiting for the cell…'])
  })

  it('is named once, in the words of the verb and not in those of its requests', async () => {
    const requests = async () => {
      while (said.length === 0) await waits.during('the node to answer', delay(1))
      await waits.during('the node to answer', delay(10))
    }
    await waits.during('the node to start', Promise.resolve().then(requests))
    expect(said).to.deep.equal(['Waiting for the node to start…'])
  })
})
