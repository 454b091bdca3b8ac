import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { checkFiles } from '../../../node/base/storage/check-files.ts'
import { SEED } from '../../helpers/seeds.ts'
import { Dice } from '../../simulation/dice.ts'
import { Disk } from '../../simulation/system/disk/disk.ts'
import { disks, list, makeDirectories, ROOT } from '../../simulation/system/disk/tree.ts'
import { running, Task, tester } from '../../simulation/system/kernel.ts'
import { levelBinding } from '../../simulation/system/level/binding.ts'
import { inFull } from '../../helpers/in-full.ts'

const realBinding = createRequire(import.meta.url)('classic-level/binding.js')
const BUFFERS = { keyEncoding: 'buffer', valueEncoding: 'buffer', keys: true, values: true }
/** The flags of a read whose key and value are buffers. */
const AS_BUFFERS = 6

async function open(binding: any, directory: string) {
  const context = binding.db_init()
  await binding.db_open(context, directory, {})
  return context
}

/** @param meanwhile - runs after the iterator has taken its snapshot */
async function scan(binding: any, context: unknown, range = {}, meanwhile?: () => Promise<void>): Promise<string[]> {
  const [hasEnded, entries] = [new Uint8Array(1), [] as Buffer[][]]
  const iterator = binding.iterator_init(context, hasEnded, { ...BUFFERS, ...range }, undefined)
  await meanwhile?.()
  while (hasEnded[0] === 0) entries.push(...(await binding.iterator_nextv(iterator, 7)))
  binding.iterator_close(iterator)
  return entries.map((entry) => entry.map((bytes) => bytes.toString('base64')).join())
}

/** @returns the answers to random calls. The last answer has all rows. */
async function exercise(binding: any, directory: string): Promise<unknown[]> {
  const dice = new Dice(SEED)
  const drawKey = () => Buffer.from(Array.from({ length: dice.whole(1, 3) }, () => dice.pick([0, 65, 128, 255])!))
  const drawWrite = () => ({
    type: dice.chance(0.8) ? 'put' : 'del',
    key: drawKey(),
    value: Buffer.alloc(dice.whole(0, dice.chance(0.03) ? 80_000 : 200), dice.whole(0, 255)),
  })
  const drawRange = () => ({
    ...Object.fromEntries(['gt', 'gte', 'lt', 'lte'].filter(() => dice.chance(0.3)).map((end) => [end, drawKey()])),
    reverse: dice.chance(0.5),
    limit: dice.whole(-1, 10),
  })
  let context = await open(binding, directory)
  const write = () => binding.batch_do(context, Array.from({ length: dice.whole(1, 5) }, drawWrite), {})
  const answers: unknown[] = []
  for (let round = 1; round < 200; round++) {
    answers.push(await scan(binding, context, drawRange(), write))
    answers.push(await binding.db_get(context, AS_BUFFERS, drawKey(), undefined))
    answers.push(await binding.db_get_many(context, [drawKey(), drawKey()], BUFFERS, undefined))
    if (dice.chance(0.1)) await binding.db_clear(context, drawRange(), undefined)
    if (round % 70 === 0) await binding.db_compact_range(context, Buffer.of(0), Buffer.of(255))
    if (round % 50 === 0) context = await binding.db_close(context).then(() => open(binding, directory))
  }
  answers.push(await scan(binding, context))
  await binding.db_close(context)
  return answers
}

describe('the stand-in for LevelDB', () => {
  let [real, simulated] = ['', '']
  let disk: Disk

  beforeEach(() => {
    real = mkdtempSync(join(tmpdir(), 'level-'))
    simulated = `${ROOT}/${disks.size}`
    disk = new Disk(tester.machine)
    disks.set(`${disks.size}`, disk)
    makeDirectories(simulated)
  })
  afterEach(() => rmSync(real, { recursive: true }))

  inFull.it('answers random calls as LevelDB does', async () => {
    expect(await exercise(levelBinding, simulated)).to.deep.equal(await exercise(realBinding, real))
  })

  it('writes files that the node’s checks accept and LevelDB reads', async () => {
    const rows = (await exercise(levelBinding, simulated)).at(-1)
    for (const [name, { bytes }] of list(simulated)) writeFileSync(join(real, name), bytes)
    expect(await checkFiles(real)).to.be.above(0)
    const context = await open(realBinding, real)
    expect(await scan(realBinding, context)).to.deep.equal(rows)
    await realBinding.db_close(context)
  })

  it('loses only a tail of unsynced writes in a power cut, and fails on a full disk', () =>
    running.run(new Task(tester.machine), async () => {
      const survivors = new Set<string>()
      let store = await open(levelBinding, simulated)
      for (let cut = 0; cut < 60; cut++) {
        for (const value of 'abcd') await levelBinding.db_put(store, 'key', value, { sync: value === 'b' })
        store.close()
        disk.loseUnsynced()
        store = await open(levelBinding, simulated)
        survivors.add(String(store.get('key')))
      }
      expect([...survivors]).to.have.members(['b', 'c', 'd'])
      disk.isFull = true
      expect(await levelBinding.db_put(store, 'key', 'e', {}).catch(String)).to.include('No space left on device')
    }))
})
