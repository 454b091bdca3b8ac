import assert from 'node:assert/strict'
import { mkdtemp, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { beginTrial, endTrial } from '../../../../../node/base/host/trial.ts'
import { OldFiles } from '../../../../../node/files/content/blocks/old-files.ts'
import type { BlockStore } from '../../../../../node/files/content/blocks/index.ts'
import { Packs } from '../../../../../node/files/content/blocks/packs.ts'
import {
  LARGE,
  openBlockStore,
  plantFiles,
  randomBlocks,
  SMALL,
  startPacks,
} from '../../../../helpers/content/blocks.ts'

describe('a block store that changes during a call', () => {
  let path: string
  let store: BlockStore
  let endScan = async (): Promise<unknown> => undefined

  beforeEach(async () => (path = await mkdtemp(join(tmpdir(), 'kairos-races-'))))
  afterEach(async () => {
    mock.reset()
    await endScan()
    await store.close()
    await endTrial()
    await rm(path, { recursive: true })
  })

  async function openWith(count: number, size: number) {
    store = await openBlockStore(path)
    return Promise.all((await randomBlocks(count, size)).map(({ cid, bytes }) => store.put(cid, bytes)))
  }

  /** The scan for files without a row waits for `endScan`. */
  async function openWithOldFile() {
    const [block] = await randomBlocks(1, LARGE)
    const [file] = await plantFiles(path, [block])
    beginTrial({})
    const [{ list }, allowed] = [OldFiles.prototype, Promise.withResolvers<void>()]
    mock.method(OldFiles.prototype, 'list', async function* () {
      await allowed.promise
      yield* list.call(this)
    })
    store = await openBlockStore(path)
    endScan = () => (allowed.resolve(), store.count())
    return { cid: block.cid, file }
  }

  /** Runs the work between the next read of a row and its answer. */
  function interruptLookup(work: () => Promise<unknown>): void {
    const { row } = Packs.prototype
    const { mock: spy } = mock.method(Packs.prototype, 'row', function (key) {
      spy.restore()
      return row.call(this, key).finally(work)
    })
  }

  it('has a file that gets its row during the lookup', async () => {
    const { cid } = await openWithOldFile()
    interruptLookup(endScan)
    assert.equal(await store.has(cid), true)
  })

  it('has a file again that was away while the scan ended', async () => {
    const [{ cid, file }, away] = [await openWithOldFile(), join(path, 'away')]
    await store.getByChecksum(cid)
    await rename(file, away)
    await assert.rejects(store.getByChecksum(cid), { code: 'E_BLOCK_CORRUPT' })
    await endScan()
    await rename(away, file)
    assert.equal(await store.has(cid), true)
  })

  it('reads a block that moves to another pack during the lookup', async () => {
    await startPacks(path)
    const [kept, ...gone] = await openWith(3, SMALL)
    await store.deleteAll(gone)
    interruptLookup(() => store.reclaim({ isThorough: true }))
    assert.equal((await store.getByChecksum(kept)).length, SMALL)
  })
})
