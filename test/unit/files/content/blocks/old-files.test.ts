import assert from 'node:assert/strict'
import { cp, mkdtemp, readdir, rename, rm, truncate, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { mock } from 'node:test'
import { CID } from 'multiformats/cid'
import { beginTrial, endTrial } from '../../../../../node/base/host/trial.ts'
import { BlockIndex } from '../../../../../node/files/content/blocks/block-index.ts'
import { collect, type BlockStore } from '../../../../../node/files/content/blocks/index.ts'
import { OldFiles } from '../../../../../node/files/content/blocks/old-files.ts'
import {
  blockFiles,
  findOnDisk,
  LARGE,
  openBlockStore,
  plantFiles,
  randomBlocks,
  SMALL,
  type Block,
} from '../../../../helpers/content/blocks.ts'
import { until } from '../../../../helpers/until.ts'

const DAG_PB = 0x70

describe('the files of single blocks that earlier releases stored', () => {
  let [root, path] = ['', '']
  let store: BlockStore
  let lost: string[]
  let blocks: Block[]
  let files: string[]

  const start = async () => (store = await openBlockStore(path, { onDamaged: (cid) => lost.push(`${cid}`) }))
  const moved = () => until(async () => (await readdir(path)).every((name) => !/^[A-Z2-7]{2}$/.test(name)))
  async function expectExactly(held: Block[]): Promise<void> {
    for (const { cid, bytes } of held) assert.equal(Buffer.compare(await collect(store.get(cid)), bytes), 0)
    const total = held.reduce((sum, { bytes }) => sum + bytes.length, 0)
    assert.deepEqual([await store.count(), await store.usedBytes()], [held.length, total])
  }

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-old-files-'))
    ;[path, lost] = [join(root, 'blocks'), []]
    blocks = [...(await randomBlocks(9, LARGE)), ...(await randomBlocks(2, SMALL))]
    files = await plantFiles(path, blocks)
  })
  afterEach(async () => {
    mock.reset()
    await store.close()
    await endTrial()
    await rm(root, { recursive: true })
  })

  it('stay while the release is on trial, and then move into packs under their first codec', async () => {
    const index = new BlockIndex(path, { onFatal: assert.fail, canReopen: async () => true })
    const [{ multihash }, row] = [blocks[0].cid, { bytes: LARGE, packed: false, codecs: [DAG_PB] }]
    await index.commit([{ key: multihash.bytes, row, before: undefined }])
    await index.close()
    beginTrial({})
    await start()
    await expectExactly(blocks)
    assert.equal((await blockFiles(path)).length, blocks.length)
    await endTrial()
    await moved()
    await store.close()
    await start()
    await expectExactly(blocks)
    assert.ok((await store.list({ limit: 20 })).some(({ cid }) => cid.equals(CID.createV1(DAG_PB, multihash))))
  })

  it('move in the order in which they were written, however many passes that takes', async () => {
    for (const [at, file] of files.entries()) await utimes(file, 1, at + 1)
    const listed = await Array.fromAsync(new OldFiles(path).listByAge(2), ({ bytes }) => bytes.join())
    assert.deepEqual(
      listed,
      blocks.map(({ cid }) => cid.multihash.bytes.join()),
    )
    await start()
  })

  it('are reported if they are damaged, and leave other files alone', async () => {
    await truncate(files[0], 9)
    await writeFile(join(dirname(files[1]), '.cut-off.data.tmp'), 'half')
    await writeFile(join(dirname(files[1]), 'notes.txt'), 'of the operator')
    await start()
    await until(async () => (await blockFiles(path)).length === 0)
    await expectExactly(blocks.slice(1))
    assert.deepEqual([lost, await readdir(dirname(files[1]))], [[`${blocks[0].cid}`], ['notes.txt']])
  })

  it('lose nothing and count once if the node dies between a copy and the removal of its file', async () => {
    const { mock: removals } = mock.method(OldFiles.prototype, 'remove', () => Promise.reject(new Error('killed')))
    await start()
    await until(() => removals.callCount() >= 8)
    await cp(path, (path += '-crashed'), { recursive: true })
    await store.close()
    mock.reset()
    await start()
    await moved()
    await expectExactly(blocks)
  })

  it('do not bring back a block that is deleted while they move', async () => {
    await start()
    await Promise.all(blocks.slice(3).map(({ cid }) => store.delete(cid)))
    await moved()
    await store.reclaim({ isThorough: true })
    await expectExactly(blocks.slice(0, 3))
    await store.close()
    assert.deepEqual(await findOnDisk(path, blocks.slice(3)), [])
    await start()
  })

  it('are found again when their directory has come back, and are replaced by a put', async () => {
    beginTrial({})
    await start()
    await store.count()
    await rename(dirname(files[0]), join(root, 'away'))
    await assert.rejects(store.getByChecksum(blocks[0].cid), { code: 'E_BLOCK_CORRUPT' })
    await rename(join(root, 'away'), dirname(files[0]))
    await expectExactly(blocks)
    await writeFile(files[1], 'rot', { flag: 'r+' })
    await store.put(blocks[1].cid, blocks[1].bytes)
    await expectExactly(blocks)
    assert.ok(!(await blockFiles(path)).includes(files[1]))
  })
})
