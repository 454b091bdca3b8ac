import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { readFrames } from '../../../protocols/shared/frames.ts'

/** Behaves as libp2p's streams do: it buffers while it is paused, and `resume` delivers the buffer at once. */
class PausingStream extends EventTarget {
  status = 'open'
  readStatus = 'readable'
  #buffered = []

  arrive(data) {
    if (this.readStatus === 'paused') this.#buffered.push(data)
    else this.dispatchEvent(Object.assign(new Event('message'), { data }))
  }
  pause() {
    this.readStatus = 'paused'
  }
  resume() {
    this.readStatus = 'readable'
    for (const data of this.#buffered.splice(0)) this.arrive(data)
  }
  abort() {}
}

describe('a reader of frames', () => {
  it('gets the last frame that arrived while its stream was paused', async () => {
    const stream = new PausingStream()
    const frames = readFrames(stream, { maxFrameBytes: 1, maxQueuedBytes: 1 })
    const first = frames.next()
    stream.arrive(Uint8Array.from(Array.from({ length: 10 }, () => [1, 7]).flat()))
    await first
    expect(stream.readStatus).to.equal('paused')
    stream.arrive(Uint8Array.of(1, 9))
    for (let left = 9; left > 0; left--) await frames.next()
    const last = await Promise.race([frames.next(), setImmediate({ value: [] })])
    expect([...last.value]).to.deep.equal([9])
  })
})
