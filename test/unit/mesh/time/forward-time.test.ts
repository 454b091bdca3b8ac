import { expect } from 'chai'
import { ForwardTime } from '../../../../node/mesh/time/mesh/forward-time.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'

const [MINUTE, HOUR] = [60_000, 3_600_000]

/** A node whose machine's clock is three seconds behind mesh time. */
class Node {
  readonly store = new MemorySublevel()
  clocks = { estimate: 1e12, host: 1e12 - 3000, now: 0 }
  time: ForwardTime
  shown = 0

  static async after(ms: number): Promise<Node> {
    const node = new Node()
    await node.boot()
    for (let passed = 0; passed < ms; passed += 1000) await node.second()
    return node
  }

  /** The disk stays as the last write has left it. */
  async boot(hostStepMs = 0): Promise<void> {
    this.clocks.host += hostStepMs
    this.time = await ForwardTime.open(this.store, (this.clocks.now = 0))
  }

  get isWaiting(): boolean {
    return this.time.isWaiting(this.clocks.estimate, this.clocks.now)
  }

  async second(hasJoined = true): Promise<void> {
    for (const clock of ['estimate', 'host', 'now']) this.clocks[clock] += 1000
    await this.time.raise(this.clocks, hasJoined)
    if (this.isWaiting) return
    const shown = this.time.read(this.clocks.estimate, this.clocks.now)
    expect(shown).to.be.at.least(this.shown)
    this.shown = shown
  }

  async secondsOfWaiting(): Promise<number> {
    let seconds = 0
    do await this.second()
    while (++seconds < 9999 && this.isWaiting)
    return seconds
  }
}

describe('mesh time across a power cut', () => {
  inFull.it('is stored about every ten minutes', async () => {
    expect((await Node.after(10 * HOUR)).store.batches).to.be.within(60, 66)
  })

  it('waits until the ceiling has passed if nothing confirms it, and is never the ceiling meanwhile', async () => {
    const node = await Node.after(8 * MINUTE)
    await node.boot()
    await node.second()
    expect(node.time.read(node.clocks.estimate, node.clocks.now)).to.equal(node.clocks.estimate)
    expect(await node.secondsOfWaiting()).to.be.within(500, 600)
    expect(node.shown).to.equal(node.clocks.estimate)
  })

  for (const stepMs of [0, -HOUR, -MINUTE, HOUR])
    it(`is the time of running peers at once, with the machine's clock set by ${stepMs} ms`, async () => {
      const node = await Node.after(9 * MINUTE)
      await node.boot(stepMs)
      node.time.confirm(node.clocks)
      expect(await node.secondsOfWaiting()).to.equal(1)
      expect(node.shown).to.equal(node.clocks.estimate)
    })

  it('waits for a mesh whose time has gone back meanwhile', async () => {
    const node = await Node.after(9 * MINUTE)
    await node.boot()
    node.clocks.estimate -= MINUTE
    node.time.confirm(node.clocks)
    expect(await node.secondsOfWaiting()).to.equal(61)
  })

  it("waits as long as the peers say if the mesh and the machine's clock have both gone back", async () => {
    const node = await Node.after(8 * MINUTE)
    await node.boot(-5000)
    node.clocks.estimate -= 5000
    node.time.confirm(node.clocks, 5000)
    expect(await node.secondsOfWaiting()).to.equal(6)
  })

  it("remembers what peers said through a second crash, when only a machine's clock that went back is left", async () => {
    const node = await Node.after(9 * MINUTE)
    await node.boot(-10_000)
    node.clocks.estimate -= 20_000
    node.time.confirm(node.clocks, 20_000)
    await node.second()
    await node.boot()
    node.time.resume(node.clocks)
    expect(await node.secondsOfWaiting()).to.equal(20)
  })

  it('stores what peers said once the disk works again', async () => {
    const node = await Node.after(9 * MINUTE)
    await node.boot(-10_000)
    node.clocks.estimate -= 20_000
    node.time.confirm(node.clocks, 20_000)
    node.store.put = () => Promise.reject(new Error('the disk is full'))
    expect(await node.second().catch(String)).to.contain('the disk is full')
    delete node.store.put
    await node.second()
    await node.boot()
    node.time.resume(node.clocks)
    expect(await node.secondsOfWaiting()).to.equal(19)
  })

  it("resumes without a peer from the machine's clock and the stored offset", async () => {
    const node = await Node.after(9 * MINUTE)
    await node.boot()
    node.clocks.estimate = node.clocks.host
    node.time.resume(node.clocks)
    expect(await node.secondsOfWaiting()).to.equal(1)
    expect(node.shown - node.clocks.host).to.be.within(2000, 3000)
  })

  it("does not resume from a machine's clock that shows a time before the last write", async () => {
    const node = await Node.after(8 * MINUTE)
    await node.boot(-HOUR)
    node.clocks.estimate = node.clocks.host
    node.time.resume(node.clocks)
    expect(await node.secondsOfWaiting()).to.equal(600)
  })

  it("does not fall back to the ceiling when it joins with a machine's clock far ahead", async () => {
    const node = await Node.after(8 * MINUTE)
    await node.boot(HOUR)
    node.clocks.estimate += HOUR
    await node.second(false)
    node.clocks.estimate -= HOUR
    node.time.confirm(node.clocks)
    node.time.join(node.clocks.estimate)
    expect(node.time.read(node.clocks.estimate, node.clocks.now)).to.equal(node.clocks.estimate)
  })

  it('does not go back at a second crash, when it has resumed ahead of the mesh after the first', async () => {
    const node = await Node.after(2000)
    const peak = node.clocks.estimate
    node.clocks.estimate -= MINUTE
    await node.boot()
    node.time.resume(node.clocks)
    for (let second = 0; second < 3; second++) await node.second()
    await node.boot(-HOUR)
    node.time.confirm(node.clocks, peak - node.clocks.estimate)
    expect(await node.secondsOfWaiting()).to.be.within(1, 10)
  })

  it('keeps its ceiling through a stop during the wait, and does not wait after a clean stop', async () => {
    const node = await Node.after(8 * MINUTE)
    await node.boot()
    await node.time.close()
    await node.boot()
    expect(await node.secondsOfWaiting()).to.be.above(500)
    await node.time.close()
    await node.boot(-HOUR)
    expect(node.isWaiting).to.equal(false)
  })
})
