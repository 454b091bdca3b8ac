import fs from 'node:fs'
import { createRequire } from 'node:module'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import type { BlockStore } from '../../node/files/content/blocks/index.ts'
import type { Block } from '../helpers/content/blocks.ts'
import { state } from '../simulation/system/kernel.ts'
import { levelBinding } from '../simulation/system/level/binding.ts'
import { Machine } from '../simulation/system/machine.ts'
import { Program } from '../simulation/system/process/program.ts'

// The store runs here without the bundle, which would get the stand-in for LevelDB from its loader.
const binding = createRequire(import.meta.url)('classic-level/binding.js')
for (const name of Object.getOwnPropertyNames(binding)) binding[name] = levelBinding[name]
const { findOnDisk, openBlockStore, randomBlocks, startPacks } = await import('../helpers/content/blocks.ts')

const LIVES = 80 * Number(process.env['TEST_ROUNDS'] ?? 1)
const LARGE_SHARE = 0.1
const SCRIPT = '(async function () { globalThis.runMain = async () => void globalThis.shared.run() })'
const { signal } = new AbortController()

describe('a store with packs that puts, reads, deletes and collects at once', () => {
  it('keeps what it acknowledged through kills, power cuts and full disks, and erases what it deleted', async function () {
    this.timeout(0)
    const { dice } = state
    const shared: { run?: () => Promise<unknown> } = {}
    Object.assign(globalThis, { shared })
    fs.writeFileSync('/simulated/script.js', SCRIPT)
    const machine = new Machine('ash', '10.9.1.1', new Program('/simulated/script.js', false))
    const path = `${machine.home}/blocks`
    const [held, deleted, faults] = [[] as Block[], [] as Block[], [] as string[]]
    // A process that is killed in a call sees an error, but runs no later event.
    const note = (error: Error & { code?: string }) =>
      void (error.code === 'E_DISK_FULL' || setImmediate(() => faults.push(String(error))))
    const open = () => openBlockStore(path, { onDamaged: (_, error) => note(error), onFatal: note })

    async function put(store: BlockStore): Promise<void> {
      const [block] = await randomBlocks(
        1,
        dice.chance(LARGE_SHARE) ? dice.whole(131_072, 140_000) : dice.whole(32, 300),
      )
      if (dice.chance(0.3)) await store.put(block.cid, block.bytes, { isDeferred: true })
      await store.put(block.cid, block.bytes)
      held.push(block)
    }
    async function remove(store: BlockStore): Promise<void> {
      const gone = held.length < 60 ? [] : held.splice(dice.whole(0, held.length - 1), dice.whole(1, 4))
      await store.deleteAll(gone.map(({ cid }) => cid))
      deleted.push(...gone)
    }
    async function read(store: BlockStore): Promise<void> {
      const block = held[dice.whole(0, held.length)]
      if (block) await store.getByChecksum(block.cid).catch((error) => held.includes(block) && note(error))
    }
    const reclaim = (store: BlockStore) => store.reclaim({ isThorough: dice.chance(0.7), signal })
    async function work(): Promise<void> {
      const store = await open()
      const toggleRoom = async () => (machine.disk.isFull = dice.chance(0.03))
      for (const step of [put, put, remove, read, reclaim, toggleRoom])
        void (async () => {
          for (;;)
            await delay(dice.whole(1, 6))
              .then(() => step(store))
              .catch(note)
        })()
    }
    async function check(): Promise<void> {
      const store = await open()
      for (const { cid } of deleted) expect(await store.has(cid), 'a deleted block').to.equal(false)
      const listed = await store.list({ limit: 1e6 })
      expect(await store.usedBytes()).to.equal(listed.reduce((sum, { bytes }) => sum + bytes, 0))
      const unacknowledged = listed.map(({ cid }) => cid).filter((cid) => !held.some((block) => block.cid.equals(cid)))
      for (const cid of unacknowledged) await store.getByChecksum(cid)
      await store.deleteAll(unacknowledged)
      await store.reclaim({ isThorough: true, signal })
      for (const { cid } of held) await store.getByChecksum(cid)
      await store.close()
    }

    await startPacks(path)
    let erased = 0
    for (let life = 1; life <= LIVES; life++) {
      shared.run = () => work().catch(note)
      const process = machine.spawn([])
      process.killAtCall(dice.whole(1, 500))
      await Promise.race([process.end, delay(10_000).then(() => process.kill('SIGKILL'))])
      if (dice.chance(0.7)) await machine.cutPower()
      machine.disk.isFull = false
      expect(faults).to.deep.equal([])
      if (life % 4 > 0) continue
      await new Promise((resolve, reject) => {
        shared.run = () => check().then(resolve, reject)
        machine.spawn([])
      })
      await machine.cutPower()
      erased += deleted.length
      expect(await findOnDisk(path, deleted.splice(0))).to.have.length(0)
      const needed = held.reduce((sum, { bytes }) => sum + bytes.length + (bytes.length < 131_072 ? 48 : 8192), 0)
      const sizes = fs.readdirSync(`${path}/packs`).map((name) => fs.statSync(`${path}/packs/${name}`).size)
      expect(sizes.reduce((sum, size) => sum + size, 0)).to.be.at.most((needed * 16) / 15)
    }
    expect(erased).to.be.above(LIVES)
  })
})

describe('a store that writes runs of large blocks past the page cache', () => {
  it('keeps what it acknowledged through power cuts, and lists no torn block', async function () {
    this.timeout(0)
    const { dice } = state
    const shared: { run?: () => Promise<unknown> } = {}
    Object.assign(globalThis, { shared })
    fs.writeFileSync('/simulated/script.js', SCRIPT)
    const machine = new Machine('elm', '10.9.1.2', new Program('/simulated/script.js', false))
    const path = `${machine.home}/blocks`
    const sizes = [2 ** 20, 2 ** 20, 2 ** 20, 2 ** 20 - 7, 262_158, 500]
    const runs = await Promise.all(
      [1, 2, 3, 4, 5].map(async () => (await Promise.all(sizes.map((size) => randomBlocks(1, size)))).flat()),
    )
    const acknowledged = new Set<Block>()
    async function work(): Promise<void> {
      const store = await openBlockStore(path)
      for (const [at, run] of runs.entries()) {
        await store.putRun(run)
        for (const block of run) acknowledged.add(block)
        // The first runs begin a stream, and the later ones are written directly.
        if (at === 2) process.killAtCall(dice.whole(1, 30))
      }
    }
    async function check(): Promise<void> {
      const store = await openBlockStore(path)
      for (const { cid, bytes } of acknowledged)
        expect(Buffer.compare(await store.getByChecksum(cid), bytes)).to.equal(0)
      const listed = (await store.list({ limit: 100 })).map(({ cid }) => cid)
      for (const cid of listed) await store.getByChecksum(cid)
      await store.deleteAll(runs.flat().map(({ cid }) => cid))
      await store.close()
    }
    let process: ReturnType<Machine['spawn']>
    for (let life = 0; life < LIVES / 10; life++) {
      shared.run = () => work().catch(() => undefined)
      // The timer may outlast this life, and must not kill the next one.
      const current = (process = machine.spawn([]))
      await Promise.race([current.end, delay(10_000).then(() => current.kill('SIGKILL'))])
      await machine.cutPower()
      expect(acknowledged.size).to.be.at.least(3 * sizes.length)
      await new Promise((resolve, reject) => {
        shared.run = () => check().then(resolve, reject)
        machine.spawn([])
      })
      await machine.cutPower()
      acknowledged.clear()
    }
  })
})
