import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect } from 'chai'
import { InlineReads } from '../../../../node/base/storage/inline-reads.ts'

/** `read` takes so many ms of a clock of its own, and says where it ran. */
function begin() {
  const clock = { now: 0 }
  const reads = new InlineReads(() => clock.now)
  const read = (ms: number) =>
    reads.run(
      () => {
        clock.now += ms
        return 'inline'
      },
      async () => 'pool',
    )
  return { clock, read }
}

describe('reads on the event loop', () => {
  it('take a short part of each turn, with what their caller does between them', async () => {
    const { clock, read } = begin()
    expect([await read(0.5), await read(0.5)]).to.deep.equal(['inline', 'inline'])
    clock.now += 2
    expect(await read(0)).to.equal('pool')
    await nextTurn()
    expect(await read(0)).to.equal('inline')
  })

  it('cease for a while after one that waited for the disk', async () => {
    const { clock, read } = begin()
    await read(10)
    await nextTurn()
    clock.now = 499
    expect(await read(0)).to.equal('pool')
    clock.now = 500
    expect(await read(0)).to.equal('inline')
  })
})
