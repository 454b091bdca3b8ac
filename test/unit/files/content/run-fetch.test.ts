import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { PeerId, Stream } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { IDLE_HEDGE_MS, SILENT_HEDGE_MS } from '../../../../node/files/content/constants.ts'
import { fetchRun } from '../../../../node/files/content/fetch/run-fetch.ts'
import { answerCodec, BlocksClient } from '../../../../protocols/blocks/index.ts'
import { MAX_FRAME_MS, MAX_UNSTORED_BYTES } from '../../../../protocols/blocks/constants.ts'
import { unlessSilent } from '../../../../protocols/blocks/silence.ts'
import { randomBlocks, type TestBlock } from '../../../helpers/content/block-peers.ts'

/** A stream whose frames and single bytes arrive when the test says so. */
class Line extends EventTarget {
  #next = Promise.withResolvers<void>()
  readonly #frames: Uint8Array[] = []
  send = () => true
  abort = () => {}

  async *frames(): AsyncGenerator<Uint8Array> {
    for (; ; this.#next = Promise.withResolvers()) {
      await this.#next.promise
      while (this.#frames.length > 0) yield this.#frames.shift()!
    }
  }

  deliver({ cid, bytes }: TestBlock): void {
    const parts = answerCodec.encode({ type: 'blocks', blocks: [{ cid: cid.bytes, bytes }], absent: [] })
    this.#frames.push(Buffer.concat(parts))
    this.#next.resolve()
  }
}

describe('a transfer of blocks on a slow line', () => {
  let [line, nowMs] = [new Line(), 0]
  beforeEach(() => {
    line = new Line()
    mock.timers.enable({ apis: ['setInterval', 'setTimeout'] })
    mock.method(performance, 'now', () => nowMs)
  })
  afterEach(() => mock.reset())

  async function pass(ms: number, bytes: 'drip' | 'none'): Promise<void> {
    await nextTurn()
    for (const endMs = nowMs + ms; nowMs < endMs; mock.timers.tick(500)) {
      nowMs += 500
      if (bytes === 'drip') line.dispatchEvent(new Event('message'))
    }
    await nextTurn()
  }

  async function start(blocks: TestBlock[], { isOtherIdle = false, disk = Promise.resolve() } = {}) {
    const client = new BlocksClient({ openStream: async () => line as never, matches: async () => true, judge() {} })
    const run = { stored: [] as CID[], isBusy: false, end: 'running' as string | undefined }
    void fetchRun(
      blocks.map(({ cid }) => cid),
      {
        client,
        store: { putRun: () => disk },
        peer: 'holder' as unknown as PeerId,
        signal: new AbortController().signal,
        isOtherIdle: () => isOtherIdle,
        onStored: (cid) => run.stored.push(cid),
        onBusy: () => (run.isBusy = true),
      },
    ).then((failure) => (run.end = failure))
    await nextTurn().then(nextTurn)
    return run
  }

  it('goes on while bytes arrive, and stores each block soon', async () => {
    const blocks = await randomBlocks(2, 10)
    const run = await start(blocks)
    for (const block of blocks) {
      await pass(MAX_FRAME_MS / 2, 'drip')
      line.deliver(block)
      await pass(500, 'drip')
      assert.equal(run.stored.at(-1), block.cid)
    }
    assert.deepEqual([run.end, run.isBusy], [undefined, true])
  })

  it("does not take the wait for this node's disk for silence", async () => {
    const [block] = await randomBlocks(1, MAX_UNSTORED_BYTES / 8)
    const blocks = (await randomBlocks(10, 8)).map(({ cid }) => ({ cid, bytes: block.bytes }))
    const disk = Promise.withResolvers<void>()
    const run = await start(blocks, { disk: disk.promise })
    for (const one of blocks) line.deliver(one)
    await pass(60_000, 'none')
    disk.resolve()
    await pass(0, 'none')
    assert.deepEqual([run.end, run.stored.length], [undefined, 10])
  })

  for (const [when, afterMs, bytes, isOtherIdle] of [
    ['its holder is silent', SILENT_HEDGE_MS, 'none', false],
    ['another holder is idle', IDLE_HEDGE_MS, 'drip', true],
    ['its holder drips bytes and ends no block', MAX_FRAME_MS + SILENT_HEDGE_MS, 'drip', false],
  ] as const)
    it(`ends a run when ${when}`, async () => {
      const run = await start(await randomBlocks(1, 10), { isOtherIdle })
      await pass(afterMs - 500, bytes)
      assert.equal(run.end, 'running')
      await pass(500, bytes)
      assert.deepEqual([run.end, run.isBusy], ['late', bytes === 'drip'])
    })

  it('waits for the frame of a push while its bytes arrive, but not for ever', async () => {
    let failure: unknown
    const never = new Promise(() => {})
    unlessSilent(never, line as unknown as Stream, 10_000, () => new Error()).catch((error) => (failure = error))
    await pass(MAX_FRAME_MS, 'drip')
    assert.equal(failure, undefined)
    await pass(10_000, 'drip')
    assert.ok(failure)
  })
})
