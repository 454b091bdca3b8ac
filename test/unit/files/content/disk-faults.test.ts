import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { appendFile, mkdtemp, rm, truncate, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { collect, type BlockStore } from '../../../../node/files/content/blocks/index.ts'
import { PackFiles } from '../../../../node/files/content/blocks/pack-files.ts'
import { DamageLog } from '../../../../node/files/content/health/damage-log.ts'
import { Scrub } from '../../../../node/files/content/health/scrub.ts'
import { localEntries } from '../../../../node/files/content/local-files.ts'
import { createLocalPins, type LocalPins } from '../../../../node/files/content/pins/index.ts'
import { isWorthKeeping } from '../../../../node/files/pins/copies/guard.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { blockOf, LARGE, openBlockStore, randomBlocks, SMALL } from '../../../helpers/content/blocks.ts'
import { findBlock } from '../../../helpers/content/rot.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'

const { signal } = new AbortController()
const namesOf = (blocks: { cid: CID }[]): string[] => blocks.map(({ cid }) => String(cid))

async function finish(scrub: Scrub): Promise<void> {
  while ((await scrub.step(signal)) === 0);
}

describe('content on a disk that half works', () => {
  let path: string
  let store: BlockStore
  let local: LocalPins
  beforeEach(async () => {
    path = await mkdtemp(join(tmpdir(), 'kairos-faults-'))
    store = await openBlockStore(join(path, 'blocks'), { onDamaged: (cid) => local.damaged(cid) })
    local = createLocalPins({ sublevel: new MemorySublevel(), store })
    await local.open()
  })
  afterEach(async () => {
    mock.reset()
    await local.close()
    await store.close()
    await rm(path, { recursive: true })
  })
  const read = (cid: CID) => collect(store.get(cid))
  const pin = (cid: CID) => local.pin(cid, { mode: 'recursive', get: read, signal })

  /** @returns a function that ends the fault */
  function makeUnreadable(bytes: Uint8Array) {
    const [{ offset }, { readLarge }] = [findBlock(path, bytes)!, PackFiles.prototype]
    const { mock: reads } = mock.method(PackFiles.prototype, 'readLarge', function (place, ...rest) {
      const isBad = place.offset === offset
      return isBad ? Promise.reject(new CodedError('E_STORAGE_IO', 'EIO')) : readLarge.call(this, place, ...rest)
    })
    return () => reads.restore()
  }

  it('keeps a block and its pin while reads fail, and has both again afterwards', async () => {
    const { cid, bytes } = await blockOf(randomBytes(LARGE))
    await store.put(cid, bytes)
    await pin(cid)
    const mend = makeUnreadable(bytes)
    await assert.rejects(read(cid), { code: 'E_BLOCK_UNREADABLE', name: 'NotFoundError' })
    await local.traced()
    await assert.rejects(pin(cid))
    await Array.fromAsync(local.gc(signal))
    assert.deepEqual(
      [await store.has(cid), await store.count(), isWorthKeeping(await local.get(cid))],
      [false, 1, true],
    )
    mend()
    assert.equal((await pin(cid)).state, 'pinned')
  })

  it('notices the damage of one pin while another waits for a block that nobody sends', async () => {
    const [first, second, other] = await randomBlocks(3, SMALL)
    const node = await blockOf(dagPb.encode({ Links: [{ Hash: first.cid }, { Hash: second.cid }] }))
    const root = CID.createV1(dagPb.code, node.cid.multihash)
    for (const { cid, bytes } of [first, second, other, node]) await store.put(cid, bytes)
    for (const cid of [root, other.cid]) await pin(cid)
    const lose = ({ cid }: { cid: CID }) => store.delete(cid).then(() => local.damaged(cid))
    await lose(first)
    await local.traced()
    const sent = Promise.withResolvers<Uint8Array>()
    const waiting = local.pin(root, { mode: 'recursive', get: () => sent.promise, signal })
    const noticed = new Promise((resolve) => local.onLost(resolve))
    for (const block of [second, other]) await lose(block)
    assert.equal(String(await noticed), String(other.cid))
    sent.resolve(first.bytes)
    await waiting
    await local.traced()
    assert.equal((await local.get(root))!.state, 'failed')
  })

  it('collects nothing below an unreadable root that is about to be pinned', async () => {
    const leaf = await blockOf(randomBytes(SMALL))
    const root = await blockOf(dagPb.encode({ Data: randomBytes(LARGE), Links: [{ Hash: leaf.cid }] }))
    for (const { cid, bytes } of [leaf, root]) await store.put(cid, bytes)
    local.expect(`${CID.createV1(dagPb.code, root.cid.multihash)}`)
    makeUnreadable(root.bytes)
    await assert.rejects(read(root.cid))
    await assert.rejects(Array.fromAsync(local.gc(signal)), { code: 'E_BLOCK_UNREADABLE' })
    assert.equal(await store.count(), 2)
  })

  inFull.it(
    'scrubs each block once in a period, across a restart, and finds a pinned block without a row',
    async () => {
      const [lost, ...blocks] = await randomBlocks(71, SMALL)
      await Promise.all([lost, ...blocks].map(({ cid, bytes }) => store.put(cid, bytes)))
      await pin(lost.cid)
      await store.delete(lost.cid)
      let nowMs = 0
      const [parts, stopped] = [
        { store, local, records: new MemorySublevel(), now: () => nowMs },
        new AbortController(),
      ]
      const [first, second] = [new Scrub(parts, 1e-6), new Scrub(parts, 60_000)]
      store.reads = 0
      first.onChecked = () => store.reads === 5 && stopped.abort()
      await first.step(stopped.signal)
      assert.partialDeepStrictEqual(await second.progress(), { state: 'running', checkedBlocks: 5 })
      assert.deepEqual([await second.step(signal), await second.step(signal), store.reads], [60_000, 60_000, 70])
      await local.traced()
      assert.equal((await local.get(lost.cid))!.state, 'failed')
      nowMs = 60_000
      await second.step(signal)
      assert.equal(store.reads, 140)
    },
  )

  it('scrubs the packs in order across a restart, and then the blocks that no pack shows', async () => {
    const [[inner, ...small], large] = await Promise.all([randomBlocks(4, SMALL), randomBlocks(4, LARGE)])
    for (const { cid, bytes } of [inner, ...large, ...small]) await store.put(cid, bytes)
    const borrow = mock.method(store, 'borrow')
    const scrubbed = () => borrow.mock.calls.map((call) => String(call.arguments[0]))
    const parts = { store, local, records: new MemorySublevel(), now: () => 0 }
    const [first, stopped] = [new Scrub(parts, 1e-6), new AbortController()]
    first.onChecked = () => scrubbed().length === 2 && stopped.abort()
    await first.step(stopped.signal)
    await finish(new Scrub(parts, 1))
    assert.deepEqual(scrubbed(), namesOf([...large, ...small, inner]))

    // The marker of a record is lost, so its pack does not show that block.
    const file = join(path, 'blocks', 'packs', `${String(store.listPacks().at(-1)).padStart(10, '0')}.pack`)
    await writeFile(file, new Uint8Array(4), { flag: 'r+' })
    borrow.mock.resetCalls()
    await finish(new Scrub({ ...parts, now: () => 1 }, 1))
    assert.deepEqual(scrubbed().slice(0, 4), namesOf(large))
    assert.deepEqual(scrubbed().slice(4).sort(), namesOf([inner, ...small]).sort())
  })

  it('counts damage for a week, and names a limited number of pins', async () => {
    let nowMs = 0
    const log = new DamageLog(undefined, () => nowMs)
    for (const { cid } of await randomBlocks(101, 8)) {
      for (const cause of ['rot', 'the same again']) log.noteDamaged(cid, cause)
      log.noteBroken(cid)
    }
    assert.deepEqual([log.recent!.found, log.pins.size], [101, 100])
    nowMs = 7 * 86_400_000
    assert.equal(log.recent, undefined)
  })

  it('refuses a file that is rewritten or cut while it is added, but not one that grows', async () => {
    const [file, bytes, notes] = [join(path, 'image'), randomBytes(1_100_000), [] as string[]]
    async function addWhile(change: () => Promise<void>): Promise<Buffer> {
      await writeFile(file, bytes)
      await utimes(file, 1, 1)
      const chunks: Uint8Array[] = []
      for await (const { content } of localEntries([file], { note: (text) => notes.push(text) } as never))
        for await (const chunk of content!) if (chunks.push(chunk) === 1) await change()
      return Buffer.concat(chunks)
    }
    for (const change of [() => writeFile(file, 'new', { flag: 'r+' }), () => truncate(file, 1_090_000)])
      await assert.rejects(addWhile(change), { code: 'E_FILE_CHANGED' })
    assert.ok(bytes.equals(await addWhile(() => appendFile(file, 'a further line'))))
    assert.match(notes.join(), /image changed while it was read: it grew/)
  })
})
