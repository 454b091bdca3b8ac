import { existsSync, fstatSync, statSync } from 'node:fs'
import { cp, mkdtemp, open, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { expect } from 'chai'
import { ClassicLevel } from 'classic-level'
import { CID } from 'multiformats/cid'
import { directorySize } from '../../../../../node/base/storage/directory-size.ts'
import { DiskRoom } from '../../../../../node/base/storage/disk-room.ts'
import { collect, type BlockStore } from '../../../../../node/files/content/blocks/index.ts'
import { PackFiles } from '../../../../../node/files/content/blocks/pack-files.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import {
  blockOf,
  findOnDisk,
  openBlockStore,
  randomBlocks,
  SMALL,
  startPacks,
  type Block,
} from '../../../../helpers/content/blocks.ts'
import { codeThrown } from '../../../../helpers/content/content-node.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const RECORD = SMALL + 48
const { signal } = new AbortController()

describe('small blocks', () => {
  let [root, path] = ['', '']
  let store: BlockStore
  let damaged: CID[]

  const start = async () => (store = await openBlockStore(path, { onDamaged: (cid) => damaged.push(cid) }))
  const put = (blocks: Block[]) =>
    Promise.all(blocks.map((block) => store.put(block.cid, block.bytes).then(() => block)))
  const add = async (count: number, size = SMALL) => put(await randomBlocks(count, size))
  const firstPack = () => join(path, 'packs', '0000000001.pack')
  const measurePacks = () => directorySize(join(path, 'packs'))
  const loseIndex = () => rm(join(path, 'index'), { recursive: true })
  async function restart(between?: () => Promise<unknown>): Promise<void> {
    await store.close()
    await between?.()
    await start()
  }
  async function crash(between?: () => Promise<unknown>): Promise<void> {
    await cp(path, (path += '-copy'), { recursive: true })
    return restart(between)
  }
  async function sweep(blocks: Block[], isThorough = true): Promise<void> {
    await store.deleteAll(blocks.map(({ cid }) => cid))
    await store.reclaim({ isThorough, signal })
  }
  async function countReadable(blocks: Block[]): Promise<number> {
    const reads = await Promise.allSettled(blocks.map(({ cid }) => collect(store.get(cid))))
    return reads.filter(({ status }) => status === 'fulfilled').length
  }
  async function expectExactly(blocks: Block[]): Promise<void> {
    const bytes = blocks.reduce((sum, block) => sum + block.bytes.length, 0)
    expect([await countReadable(blocks), await store.count(), await store.usedBytes()]).to.deep.equal([
      blocks.length,
      blocks.length,
      bytes,
    ])
  }
  async function asksForCheck(): Promise<boolean> {
    let isAsked = false
    await store.checkIfNew(async () => void (isAsked = true))
    return isAsked
  }
  async function spyOnFiles(method: string) {
    const handle = await open(import.meta.filename)
    await handle.close()
    return mock.method(Object.getPrototypeOf(handle), method).mock
  }
  /** Replaces the next call for the first pack. Other files, such as a database's mark, are written at any moment. */
  async function onceOnPack(method: string, replacement: (bytes: Buffer) => Promise<never>): Promise<void> {
    const handle = await open(import.meta.filename)
    await handle.close()
    const prototype = Object.getPrototypeOf(handle)
    const [original, { ino }] = [prototype[method], statSync(firstPack())]
    const spy = mock.method(prototype, method, function (...args) {
      if (this.fd < 0 || fstatSync(this.fd).ino !== ino) return original.apply(this, args)
      spy.mock.restore()
      return replacement(args[0])
    })
  }

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-packs-'))
    path = join(root, 'blocks')
    damaged = []
  })
  afterEach(async () => {
    mock.reset()
    await store.close()
    await rm(root, { recursive: true })
  })

  inFull.it('go into packs only after 8 MiB', async () => {
    await start()
    const blocks = await add(65, 130_000)
    expect(existsSync(join(path, 'packs'))).to.equal(false)
    blocks.push(...(await add(3)))
    expect(await measurePacks()).to.equal(3 * RECORD)
    await expectExactly(blocks)
  })

  it('leave the files of the index when they are collected there', async () => {
    await start()
    const [kept, gone] = [await add(5), await add(50, 20_000)]
    await sweep(gone)
    await restart(async () => expect(await findOnDisk(path, gone)).to.have.length(0))
    await expectExactly(kept)
  })

  it('are reported as not erased while the index has no room for that', async () => {
    await start()
    await store.deleteAll((await add(2)).map(({ cid }) => cid))
    mock.method(DiskRoom.prototype, 'isEnoughToReopen', async () => false, { times: 1 })
    for (const isErased of [false, true]) expect(await store.reclaim({ isThorough: true, signal })).to.equal(isErased)
  })

  describe('in packs', () => {
    beforeEach(() => startPacks(path).then(start).then(asksForCheck))

    it('take one sync for a lone put or for many at once, and none if deferred', async () => {
      await add(1)
      const spies = [
        await spyOnFiles('datasync'),
        await spyOnFiles('sync'),
        mock.method(ClassicLevel.prototype, 'batch').mock,
      ]
      const count = () => spies.reduce((sum, spy) => sum + spy.callCount(), 0)
      await add(1)
      const [block] = await randomBlocks(1, SMALL)
      await store.put(block.cid, block.bytes, { isDeferred: true })
      expect(count()).to.equal(1)
      await put([block])
      expect(count()).to.equal(2)
      await add(100)
      expect(count()).to.be.within(3, 12)
    })

    inFull.it(
      'are listed in order and with their codec, before and after a crash or the loss of the index',
      async () => {
        const empty = await blockOf(new Uint8Array())
        const blocks = [
          ...(await add(70, 130_000)),
          ...(await put([{ ...empty, cid: CID.createV1(0x70, empty.cid.multihash) }])),
        ]
        const cids = blocks.map(({ cid }) => cid).sort((a, b) => Buffer.compare(a.multihash.bytes, b.multihash.bytes))
        expect(await readdir(join(path, 'packs'))).to.have.length(2)
        for (const accident of [() => {}, crash, () => restart(loseIndex)]) {
          await accident()
          const listed: CID[] = []
          for (let page; (page = await store.list({ limit: 7, after: listed.at(-1)?.multihash.bytes })).length > 0;)
            listed.push(...page.map(({ cid }) => cid))
          expect(listed.join()).to.equal(cids.join())
        }
        await expectExactly(blocks)
      },
    )

    it('are announced when a start rebuilds their index, and only then', async () => {
      await add(2)
      const told: number[] = []
      for (const between of [loseIndex, undefined]) {
        await store.close()
        await between?.()
        store = await openBlockStore(path, { onIndexLost: (packs) => told.push(packs) })
      }
      expect(told).to.deep.equal([1])
    })

    inFull.it('are erased in place if few are deleted, and give their space back if more are', async () => {
      const blocks = await add(100)
      for (const [count, recordsLeft] of [
        [2, 100],
        [20, 78],
        [78, 0],
      ]) {
        const gone = blocks.splice(0, count)
        await sweep(gone)
        expect([await findOnDisk(path, gone), await measurePacks()]).to.deep.equal([[], recordsLeft * RECORD])
        await restart(loseIndex)
        await expectExactly(blocks)
      }
    })

    it('are moved by an automatic collection only if that is worth it', async () => {
      const blocks = await add(100)
      await restart()
      await sweep(blocks.splice(0, 20), false)
      expect(await measurePacks()).to.equal(100 * RECORD)
      await sweep(blocks.splice(0, 20), false)
      expect(await measurePacks()).to.equal(60 * RECORD)
    })

    it('lose only what is damaged in a pack that is indexed again, and ask for a check of the pins', async () => {
      const blocks = await add(20)
      await crash(async () => {
        await writeFile(firstPack(), (await readFile(firstPack())).fill(0, 5 * RECORD - 9, 5 * RECORD + 9))
        await truncate(firstPack(), 20 * RECORD - 1)
      })
      expect([await countReadable(blocks), await asksForCheck()]).to.deep.equal([17, true])
      await expectExactly(await put(blocks))
    })

    it('keep a sound block with a damaged header through a collection', async () => {
      const [kept, gone] = [await add(1), await add(9)]
      await writeFile(firstPack(), (await readFile(firstPack())).fill(0, 0, 20))
      await sweep(gone)
      expect(await findOnDisk(path, gone)).to.have.length(0)
      await expectExactly(kept)
    })

    for (const moment of ['collection', 'start'])
      it(`outlast a sector that is unreadable during a ${moment}`, async () => {
        const [kept, gone] = [await add(10), await add(10)]
        const { read } = PackFiles.prototype
        mock.method(PackFiles.prototype, 'read', function (place, length) {
          const isBad = place.pack === 1 && place.offset < 4096
          return isBad ? Promise.reject(new CodedError('E_STORAGE_IO', 'EIO')) : read.call(this, place, length)
        })
        if (moment === 'start') await crash()
        await sweep(gone)
        expect([await countReadable(kept), await findOnDisk(path, gone)]).to.deep.equal([6, []])
        mock.reset()
        await sweep([])
        await restart()
        await sweep([])
        await expectExactly(kept)
        expect(await measurePacks()).to.equal(10 * RECORD)
      })

    it('are reported when their pack has gone, and are back with it', async () => {
      const blocks = await add(5)
      await rename(firstPack(), join(root, 'away'))
      const later = await add(1)
      await store.checkPresence(signal)
      expect([damaged.length, await store.has(blocks[0].cid), await countReadable(later)]).to.deep.equal([5, false, 1])
      await sweep([])
      await rename(join(root, 'away'), firstPack())
      await expectExactly([...blocks, ...later])
    })

    it('are reported when a start misses their pack, which asks for a check of the pins', async () => {
      await add(1)
      await restart(() => rm(join(path, 'packs'), { recursive: true }))
      expect([damaged.length, await asksForCheck(), await countReadable(await add(1))]).to.deep.equal([1, true, 1])
    })

    it('go on after a write that filled the disk, and erase what it left', async () => {
      const [blocks, refused] = [await add(3), await randomBlocks(1, SMALL)]
      await onceOnPack('write', async (bytes: Buffer) => {
        await writeFile(firstPack(), bytes.subarray(0, 500), { flag: 'a' })
        throw Object.assign(new Error('full'), { code: 'ENOSPC' })
      })
      expect(await codeThrown(() => put(refused))).to.equal('E_DISK_FULL')
      blocks.push(...(await add(3)))
      await sweep([])
      expect(await findOnDisk(path, refused)).to.have.length(0)
      await crash()
      await expectExactly(blocks)
    })

    it('are not acknowledged after a failed sync, nor taken from the cache by the next start', async () => {
      const blocks = await add(3)
      await onceOnPack('datasync', () => Promise.reject(new Error('EIO')))
      for (const write of [() => add(1), () => add(1), () => sweep([])])
        expect(await codeThrown(write)).to.equal('E_STORAGE_SYNC')
      await restart()
      await expectExactly(blocks)
    })
  })
})
