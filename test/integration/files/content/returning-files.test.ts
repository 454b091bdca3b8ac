import assert from 'node:assert/strict'
import {
  appendFile,
  cp,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  truncate,
  utimes,
  writeFile,
} from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { MemoryDatastore } from 'datastore-core'
import { directorySize } from '../../../../node/base/storage/directory-size.ts'
import { BlockIndex } from '../../../../node/files/content/blocks/block-index.ts'
import { PackFiles } from '../../../../node/files/content/blocks/pack-files.ts'
import { createContent } from '../../../../node/files/content/content.ts'
import type { Content } from '../../../../node/files/content/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import {
  findOnDisk,
  LARGE,
  plantFiles,
  randomBlocks,
  SMALL,
  startPacks,
  type Block,
} from '../../../helpers/content/blocks.ts'
import { startLibp2p, type TestLibp2p } from '../../../helpers/network/libp2p-pair.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { until } from '../../../helpers/until.ts'

const { signal } = new AbortController()
const RECORD = SMALL + 48

describe('a block store whose files change beneath it', () => {
  let libp2p: TestLibp2p
  let content: Content
  let [root, path] = ['', '']
  let records: { pinIndex: MemorySublevel; healthRecords: MemorySublevel }

  async function start(): Promise<void> {
    const parts = { libp2p, datastore: new MemoryDatastore(), builtIndex: new MemorySublevel(), log: libp2p.logger }
    content = createContent({
      ...parts,
      ...records,
      blocksPath: path,
      limits: { quotaBytes: 2 ** 31, blockTimeoutMs: 1 },
    })
    await content.start()
  }
  async function restart(between?: () => Promise<unknown>): Promise<void> {
    await content.stop()
    await between?.()
    await start()
  }
  const pinAll = (blocks: Block[], get) =>
    Promise.all(
      blocks.map((block) => content.local.pin(block.cid, { mode: 'recursive', get: () => get(block), signal })),
    )
  async function pin(count: number, size = SMALL): Promise<Block[]> {
    const blocks = await randomBlocks(count, size)
    await pinAll(blocks, async ({ bytes }) => bytes)
    return blocks
  }
  /** Pins them again, with nobody to fetch from. */
  const expectWhole = (blocks: Block[]) =>
    pinAll(blocks, async ({ cid }) => (await content.stored(cid)) ?? assert.fail(`${cid} is not stored`)).then(() =>
      Promise.all(blocks.map(async ({ cid }) => assert.ok(await content.stored(cid)))),
    )
  const countPinned = async () => (await content.local.stat()).pins.pinned
  const listPacks = async () => (await readdir(join(path, 'packs'))).sort().map((name) => join(path, 'packs', name))
  const gc = async () => (await Array.fromAsync(content.repo.gc(signal))).at(-1)!
  const verify = () => Array.fromAsync(content.repo.verify({ repair: true }, signal))
  const copy = (from: string, to: string) =>
    rm(to, { recursive: true, force: true }).then(() => cp(from, to, { recursive: true, preserveTimestamps: true }))
  const [index, saved] = [() => join(path, 'index'), () => join(root, 'saved')]

  before(async () => (libp2p = await startLibp2p()))
  after(() => libp2p.stop())
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-returning-'))
    path = join(root, 'blocks')
    records = { pinIndex: new MemorySublevel(), healthRecords: new MemorySublevel() }
    await startPacks(path)
    await start()
  })
  afterEach(async () => {
    mock.reset()
    await content.stop()
    await rm(root, { recursive: true })
  })

  const DAMAGES: Record<string, [damage: (file: string) => Promise<unknown>, left: number]> = {
    cut: [(file) => truncate(file, 4 * RECORD + 7), 4],
    missing: [(file) => rm(file), 0],
    zeroed: [async (file) => writeFile(file, (await readFile(file)).fill(0, 2 * RECORD)), 2],
  }
  for (const [what, [damage, left]] of Object.entries(DAMAGES))
    for (const [meanwhile, finder] of [
      ['nothing', 'start'],
      ['gc', 'start'],
      ['verify', 'gc'],
      ['gc', 'verify'],
    ])
      it(`notices a ${what} pack at the start, and after ${meanwhile} a ${finder} takes it back`, async () => {
        const blocks = await pin(20)
        const [pack] = await listPacks()
        await restart(() => copy(pack, saved()).then(() => damage(pack)))
        assert.deepEqual([await countPinned(), content.health.damage.recent!.found], [left, 20 - left])
        await { gc, verify }[meanwhile]?.()
        const later = await pin(3)
        const putBack = () => copy(saved(), pack)
        await (finder === 'start' ? restart(putBack) : putBack().then({ gc, verify }[finder]))
        assert.equal((await content.repo.stat()).blocks, 23)
        await gc()
        await expectWhole([...blocks, ...later])
        assert.ok((await directorySize(join(path, 'packs'))) <= 23 * RECORD)
      })

  it('takes back a pack that had rotted, although the copy has the same size and time', async () => {
    const blocks = await pin(40)
    const [pack] = await listPacks()
    const write = (bytes: Buffer) => writeFile(pack, bytes).then(() => utimes(pack, 1, 1))
    const whole = await readFile(pack)
    await restart(() => write(whole))
    await write(Buffer.from(whole).fill(0, 0, RECORD))
    await verify()
    await gc()
    assert.equal(await countPinned(), 39)
    await restart(() => write(whole))
    await expectWhole(blocks)
  })

  it('collects no pinned record that the index has given up, or whose other copy is damaged', async () => {
    const blocks = await pin(10)
    await restart()
    const { store } = content.health.parts
    await store.deleteAll(blocks.map(({ cid }) => cid))
    for (const { cid, bytes } of blocks.slice(5)) await store.put(cid, bytes)
    await writeFile((await listPacks())[1], Buffer.alloc(5 * RECORD), { flag: 'r+' })
    await gc()
    await expectWhole(blocks)
  })

  it('gives no later pack the number of one that is away with the index, and reads a pack under another number', async () => {
    const blocks = await pin(5)
    const [pack] = await listPacks()
    await restart(() => rename(pack, saved()).then(() => rm(index(), { recursive: true })))
    mock.timers.enable({ apis: ['Date'], now: Date.now() + 100 })
    const later = await pin(5).finally(() => mock.timers.reset())
    assert.notEqual((await listPacks())[0], pack)
    await restart(() => rename(saved(), join(path, 'packs', '0000000007.pack')))
    await gc()
    await expectWhole([...blocks, ...later])
  })

  it('notices that the open pack was cut between two records, after a crash and while it runs', async () => {
    await pin(10)
    const run = (await records.healthRecords.get('run'))!
    await copy(path, saved())
    await restart(async () => {
      await copy(saved(), path)
      await records.healthRecords.put('run', run)
      await truncate((await listPacks())[0], 6 * RECORD)
    })
    assert.equal(await countPinned(), 6)
    const later = await pin(3)
    await truncate((await listPacks())[1], 0)
    assert.equal(await content.stored(later[0].cid), undefined)
    assert.equal((await content.local.get(later[2].cid))!.state, 'failed')
    await expectWhole(await pin(1))
    await restart()
    assert.equal(await countPinned(), 7)
  })

  it('finds all that an older index lacks, and fails the pins of what only a newer one has', async () => {
    const first = [...(await pin(5)), ...(await pin(1, LARGE))]
    await restart(() => copy(path, saved()))
    const second = [...(await pin(5)), ...(await pin(1, LARGE))]
    await restart(() => copy(join(saved(), 'index'), index()))
    await gc()
    assert.equal(await countPinned(), 12)
    await expectWhole([...first, ...second])
    await restart(() => copy(index(), join(saved(), 'index')).then(() => copy(saved(), path)))
    assert.equal(await countPinned(), 6)
    await expectWhole(first)
  })

  it('notices an older index that held the small blocks itself, and takes back a lost table', async () => {
    await restart(() => rm(path, { recursive: true }))
    await restart(() => copy(index(), saved()))
    const blocks = await pin(5)
    await restart()
    const table = (await readdir(index())).sort().findLast((name) => name.endsWith('.ldb'))!
    await restart(() => rename(join(index(), table), join(root, table)).then(() => copy(saved(), index())))
    assert.equal(await countPinned(), 0)
    await restart(() => rename(join(root, table), join(index(), '000999.ldb')))
    await expectWhole(blocks)
  })

  for (const [what, damage] of Object.entries({ missing: (file) => rm(file), cut: (file) => truncate(file, 9000) }))
    for (const finder of ['start', 'verify'])
      it(`notices a ${what} pack of large blocks at the start, and a ${finder} takes it back`, async () => {
        const blocks = await pin(2, LARGE)
        const [pack] = await listPacks()
        await restart(() => copy(pack, saved()).then(() => damage(pack)))
        assert.deepEqual([await countPinned(), await content.has(blocks[0].cid)], [0, false])
        await (finder === 'start' ? restart(() => copy(saved(), pack)) : copy(saved(), pack).then(verify))
        await gc()
        await expectWhole(blocks)
      })

  it('takes back a block from the file of an earlier release that somebody has put back', async () => {
    const blocks = await pin(1, LARGE)
    await restart(async () => rm((await listPacks())[0]))
    await restart(() => plantFiles(path, blocks))
    await until(() => content.has(blocks[0].cid), 10_000)
    await expectWhole(blocks)
  })

  it('takes back a pack under another number whose first record is damaged', async () => {
    const blocks = await pin(5)
    const [pack] = await listPacks()
    const bytes = (await readFile(pack)).fill(7, 0, 64)
    await restart(() => rm(pack).then(() => writeFile(join(path, 'packs', '0000000007.pack'), bytes)))
    await gc()
    await expectWhole(blocks.filter((block) => bytes.includes(block.bytes)))
    assert.equal(await countPinned(), 4)
  })

  it('takes back at the next start an open pack that was mended in place', async () => {
    const blocks = await pin(5)
    const [pack] = await listPacks()
    const bytes = await readFile(pack)
    await writeFile(pack, Buffer.alloc(RECORD), { flag: 'r+' })
    for (const { cid } of blocks) await content.stored(cid)
    await writeFile(pack, bytes, { flag: 'r+' })
    await restart()
    await expectWhole(blocks)
  })

  it('takes a block from a table that has returned if its pack is lost', async () => {
    await restart(() => rm(path, { recursive: true }))
    const [block] = await pin(1)
    await restart()
    await copy(
      join(
        index(),
        (await readdir(index())).sort().findLast((name) => name.endsWith('.ldb'))!,
      ),
      saved(),
    )
    await restart(() => rm(path, { recursive: true }).then(() => startPacks(path)))
    await content.health.parts.store.put(block.cid, block.bytes)
    await restart(async () => {
      await rm((await listPacks())[0])
      await copy(saved(), join(index(), '999999.ldb'))
    })
    await expectWhole([block])
  })

  it('removes a pack that one start could not read, once nothing in it is pinned', async () => {
    const blocks = await pin(5)
    const [pack] = await listPacks()
    await restart(async () => {
      await utimes(pack, 1, 1)
      mock.method(PackFiles.prototype, 'read', () => Promise.reject(new CodedError('E_STORAGE_UNWRITABLE', 'no')))
    })
    await restart(async () => mock.reset())
    await expectWhole(blocks)
    for (const { cid } of blocks) await content.local.unpin(cid)
    await gc()
    assert.deepEqual(await listPacks(), [])
  })

  it('does not confirm a pin while its loss is being traced', async () => {
    const [lost, other] = await pin(2)
    await truncate((await listPacks())[0], 0)
    await content.stored(other.cid)
    await pinAll([lost], async ({ cid, bytes }) => (await content.stored(cid)) ?? bytes)
    assert.ok(await content.stored(lost.cid))
  })

  it('takes a block from a table that has returned if its own copy is damaged', async () => {
    await restart(() => rm(path, { recursive: true }))
    const blocks = await pin(1)
    await restart()
    const table = (await readdir(index())).sort().findLast((name) => name.endsWith('.ldb'))!
    await copy(join(index(), table), saved())
    await content.health.parts.store.deleteAll([blocks[0].cid])
    await content.health.parts.store.put(blocks[0].cid, Buffer.alloc(SMALL))
    await restart(() => copy(saved(), join(index(), '999999.ldb')))
    await expectWhole(blocks)
  })

  it('compares the packs of the previous release, which recorded no stamps', async () => {
    await pin(10)
    const { packEntries } = BlockIndex.prototype
    mock.method(BlockIndex.prototype, 'packEntries', async function* () {
      for await (const [pack, { stamp: _, ...entry }] of packEntries.call(this)) yield [pack, entry]
    })
    await restart()
    assert.equal(await countPinned(), 10)
    await restart(async () => truncate((await listPacks())[0], 3 * RECORD))
    assert.equal(await countPinned(), 3)
  })

  it('reports the bytes that a collection has returned to the disk', async () => {
    const [small, large] = [await pin(100), await pin(1, LARGE)]
    await restart(async () => appendFile((await listPacks())[0], 'the remains of a write'))
    const measure = async () => (await directorySize(path)) - (await directorySize(index()))
    for (const gone of [small.slice(0, 1), [...small.slice(1, 50), ...large]]) {
      for (const { cid } of gone) await content.local.unpin(cid)
      const [before, row] = [await measure(), await gc()]
      assert.deepEqual(
        [row.freedBytes, row.removedBytes, await findOnDisk(path, gone)],
        [before - (await measure()), gone.reduce((sum, { bytes }) => sum + bytes.length, 0), []],
      )
    }
    assert.equal((await stat((await listPacks())[0])).size, 50 * RECORD)
  })

  it('finds the pins of many lost blocks with a few reads for each', async () => {
    const blocks = await pin(150)
    const reads = ['get', 'has', 'keys'].map((name) => mock.method(records.pinIndex, name).mock)
    await rm((await listPacks())[0])
    await content.health.parts.store.reviewPacks()
    await content.local.traced()
    assert.equal(await countPinned(), 0)
    assert.ok(reads.reduce((sum, spy) => sum + spy.callCount(), 0) < 20 * blocks.length)
    await restart()
    await pinAll(blocks, async ({ bytes }) => bytes)
    assert.partialDeepStrictEqual(content.health.damage.recent, { found: 150, healed: 150 })
  })
})
