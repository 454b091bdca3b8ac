import { mock } from 'node:test'
import { expect } from 'chai'
import * as buffers from '../../../../node/base/host/block-buffers.ts'

const { afterSending, freeBuffer, freeWhenSent, moveOutOfPool, takeBuffer, whileReading } = buffers
const MIB = 2 ** 20

describe('the buffers of large blocks', () => {
  it('show a late reader nothing of the next block, and refuse to store or send for it', async () => {
    const first = takeBuffer(MIB).fill(1)
    const view = first.subarray(5)
    freeBuffer(first)
    const second = takeBuffer(MIB)
    expect(second[0], 'the memory is used again').to.equal(1)
    second.fill(2)
    expect([first.length, view[0]]).to.deep.equal([0, undefined])
    expect(() => afterSending(view)).to.throw('used after it was freed')
    expect(await whileReading([first], async () => 'read').catch(({ code }) => code)).to.equal('E_INTERNAL')
    freeBuffer(first)
    expect(second.length, 'a second free does not reach the next owner').to.equal(MIB)
  })

  it('are freed only when their last use has ended, and never after a failed one', async () => {
    const [block, failed] = [takeBuffer(MIB), takeBuffer(MIB)]
    const ends = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const uses = ends.map(({ promise }) => whileReading([block], () => promise))
    freeBuffer(block)
    for (const [at, { resolve }] of ends.entries()) {
      expect(block.length).to.equal(MIB)
      resolve()
      await uses[at]
    }
    await whileReading([failed], () => Promise.reject(new Error('cut'))).catch(() => freeBuffer(failed))
    expect([block.length, failed.length]).to.deep.equal([0, MIB])
  })

  it('are freed by the write of their last byte, if it succeeds', () => {
    const block = freeWhenSent(takeBuffer(MIB))
    expect(afterSending(block.subarray(0, 9))).to.equal(undefined)
    afterSending(block.subarray(9))!(new Error('reset'))
    expect(block.length).to.equal(MIB)
    afterSending(block.subarray(9))!()
    expect(block.length).to.equal(0)
  })

  it('leave the pool as ordinary memory', () => {
    const kept = moveOutOfPool(takeBuffer(MIB, 'end').fill(3))
    expect([kept.length, kept[MIB - 1], kept.buffer.resizable]).to.deep.equal([MIB, 3, false])
  })

  it('keep at most 64 MiB in reserve, and give it back when idle', async () => {
    const pool: typeof buffers = await import(
      `${import.meta.resolve('../../../../node/base/host/block-buffers.ts')}?own`
    )
    mock.timers.enable({ apis: ['setTimeout'] })
    try {
      for (const block of Array.from({ length: 80 }, () => pool.takeBuffer(MIB))) pool.freeBuffer(block)
      expect(pool.sparePoolBytes()).to.be.within(60 * MIB, 64 * MIB)
      mock.timers.tick(10_000)
      expect(pool.sparePoolBytes()).to.equal(0)
    } finally {
      mock.timers.reset()
    }
  })
})
