import assert from 'node:assert/strict'
import { cp, mkdtemp, open, readdir, rm, truncate, utimes } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { directorySize } from '../../../../../node/base/storage/directory-size.ts'
import { collect, type BlockStore } from '../../../../../node/files/content/blocks/index.ts'
import { PackFiles } from '../../../../../node/files/content/blocks/pack-files.ts'
import { findOnDisk, LARGE, openBlockStore, randomBlocks, type Block } from '../../../../helpers/content/blocks.ts'
import { erase, largeBlocksIn, nameOf, rot } from '../../../../helpers/content/rot.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { until } from '../../../../helpers/until.ts'

const MIB = 2 ** 20
/** A header page, and the block in whole pages. */
const RECORD = 4096 + 200_704
const failure = (code: string) => Object.assign(new Error(code), { code })

describe('large blocks in packs', () => {
  let [root, path] = ['', '']
  let store: BlockStore
  let damaged: string[]

  const start = async () => (store = await openBlockStore(path, { onDamaged: (cid) => damaged.push(`${cid}`) }))
  async function add(count: number, size = LARGE): Promise<Block[]> {
    const blocks = await randomBlocks(count, size)
    await store.putRun(blocks)
    return blocks
  }
  async function restart(between?: () => Promise<unknown>): Promise<void> {
    await store.close()
    await between?.()
    await start()
  }
  const crash = (between?: () => Promise<unknown>) =>
    cp(path, (path += '-copy'), { recursive: true }).then(() => restart(between))
  const sweep = (blocks: Block[]) =>
    store.deleteAll(blocks.map(({ cid }) => cid)).then(() => store.reclaim({ isThorough: true }))
  const recordOf = ({ bytes }: Block) => largeBlocksIn(path).find(({ name }) => name === nameOf(bytes))!
  async function expectExactly(blocks: Block[]): Promise<void> {
    for (const { cid, bytes } of blocks) {
      assert.equal(Buffer.compare(await collect(store.get(cid)), bytes), 0)
      assert.equal(Buffer.compare(await store.getByChecksum(cid), bytes), 0)
    }
    assert.equal(await store.count(), blocks.length)
  }
  async function spyOnFiles(method: string) {
    const handle = await open(import.meta.filename)
    await handle.close()
    return mock.method(Object.getPrototypeOf(handle), method).mock
  }
  async function asksForCheck(): Promise<boolean> {
    let isAsked = false
    await store.checkIfNew(async () => void (isAsked = true))
    return isAsked
  }

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-large-'))
    ;[path, damaged] = [join(root, 'blocks'), []]
    await start().then(asksForCheck)
  })
  afterEach(async () => {
    mock.reset()
    await store.close()
    await rm(root, { recursive: true })
  })

  it('share one write and one sync in a run', async () => {
    await add(1)
    const spies = [await spyOnFiles('writev'), await spyOnFiles('datasync'), await spyOnFiles('sync')]
    await add(16)
    assert.deepEqual(
      spies.map((spy) => spy.callCount()),
      [1, 1, 0],
    )
  })

  it('are written during the sync of earlier ones, and count only after their own', async () => {
    const [[first, second], synced] = [await randomBlocks(2, LARGE), Promise.withResolvers<void>()]
    await add(1)
    const syncs = await spyOnFiles('datasync')
    syncs.mockImplementationOnce(() => synced.promise)
    const puts = [store.put(first.cid, first.bytes)]
    await until(() => syncs.callCount() === 1)
    puts.push(store.put(second.cid, second.bytes))
    await until(() => recordOf(second) !== undefined)
    assert.deepEqual([await store.has(first.cid), await store.has(second.cid)], [false, false])
    synced.resolve()
    await Promise.all(puts)
    assert.equal(syncs.callCount(), 2)
  })

  it('are found again after a crash, but not a torn one', async () => {
    const blocks = await add(4)
    await crash(async () => truncate(recordOf(blocks[3]).pack, 4 * RECORD - 5000))
    await expectExactly(blocks.slice(0, 3))
  })

  it('cost one block for damage inside one, also where its header is gone', async () => {
    const blocks = await add(5)
    await restart(async () => (rot(recordOf(blocks[0])), erase(recordOf(blocks[1]))))
    await expectExactly(blocks.slice(2))
    assert.deepEqual(damaged.toSorted(), [`${blocks[0].cid}`, `${blocks[1].cid}`].sort())
  })

  it('are erased in place or moved by a collection, and a pack of deleted ones goes unread', async () => {
    const blocks = await add(20)
    for (const [count, left] of [
      [1, 20],
      [9, 10],
    ]) {
      const gone = blocks.splice(0, count)
      await sweep(gone)
      assert.deepEqual([await findOnDisk(path, gone), await directorySize(join(path, 'packs'))], [[], left * RECORD])
      await expectExactly(blocks)
    }
    const { mock: reads } = mock.method(PackFiles.prototype, 'readAll')
    await sweep(blocks)
    assert.deepEqual([reads.callCount(), await readdir(join(path, 'packs'))], [0, []])
  })

  it('are not read again when their packs have new times, and only the newest ones for a new index', async () => {
    const blocks: Block[] = []
    for (let pack = 0; pack < 6; pack++) blocks.push(...(await add(2).finally(() => restart())))
    const { mock: reads } = mock.method(PackFiles.prototype, 'readAll')
    await restart(() => Promise.all(largeBlocksIn(path).map(({ pack }) => utimes(pack, 1, 1))))
    await sweep([])
    assert.deepEqual([reads.callCount(), await asksForCheck()], [0, false])
    await restart(() => rm(join(path, 'index'), { recursive: true }))
    assert.equal(reads.callCount(), 3)
    await expectExactly(blocks)
  })

  it('go on after a write that the disk has refused', async () => {
    const blocks = await add(2)
    ;(await spyOnFiles('writev')).mockImplementationOnce(() => Promise.reject(failure('ENOSPC')))
    await assert.rejects(add(2), { code: 'E_DISK_FULL' })
    await store.checkWrites()
    blocks.push(...(await add(2)))
    await crash()
    await expectExactly(blocks)
  })

  inFull.it('of every size pass the page cache in a stream that fills several packs', async () => {
    const sizes = [131_072, 262_158, MIB - 1, MIB, 2 * MIB]
    const blocks = (await Promise.all(sizes.map((size) => add(18, size)))).flat()
    await expectExactly(blocks)
    assert.ok((await readdir(join(path, 'packs'))).length >= 3)
    for (const accident of [crash, () => restart(() => rm(join(path, 'index'), { recursive: true }))]) {
      await accident()
      await expectExactly(blocks)
    }
  })
})
