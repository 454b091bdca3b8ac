import { existsSync } from 'node:fs'
import { cp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { resolvePaths } from '../../../../node/base/config/paths.ts'
import { unseal } from '../../../../node/base/storage/checksum.ts'
import { SyncMark } from '../../../../node/base/storage/sync-mark.ts'
import { IS_LINUX } from '../../../../node/base/system/system.ts'
import { Journal, readJournal } from '../../../../node/mesh/cell/log/journal.ts'
import { IDENTITY_KEY } from '../../../../node/mesh/cell/log/log-read.ts'
import { identityFormat } from '../../../../node/mesh/cell/log/log-records.ts'
import type { DurableLog } from '../../../../node/mesh/cell/log/log.ts'
import { checkStores } from '../../../../node/ops/status/doctor/stores.ts'
import { refused } from '../../base/storage/refused.ts'
import { CellDirectory, entry, range, snapshotAt, write } from './cell-stores.ts'

describe('raft log: the journal', () => {
  const cell = new CellDirectory()
  before(function () {
    if (!IS_LINUX) this.skip()
  })
  beforeEach(() => cell.make())
  afterEach(() => cell.remove())

  const hardState = (commit: number) => ({ term: 1, vote: 1, commit })

  describe('by itself', () => {
    const record = (sequence: number) => ({ sequence, hardState: hardState(1), entries: range(sequence, sequence) })
    const file = () => join(cell.root, 'JOURNAL')
    const sequences = async (after = 0) => (await readJournal(cell.root, after)).map(({ sequence }) => sequence)
    const codeOf = async (after = 0) => (await refused(readJournal(cell.root, after))).code
    const note = async (sequence: number) => (await SyncMark.open(cell.root, sequence, false, 'JOURNAL-SYNCED')).close()

    /** @returns the file after each step; a 0 stands for a batch of the database */
    async function written(steps: number[]): Promise<Buffer[]> {
      const journal = await Journal.create(cell.root, 0)
      const files = []
      for (const step of steps) {
        if (step === 0) journal.rewind()
        else await journal.append(record(step))
        files.push(await readFile(file()))
      }
      await journal.close()
      return files
    }

    const changed = (a: Buffer, b: Buffer): number[] => [...a.subarray(0, 1024).keys()].filter((at) => a[at] !== b[at])

    it('leaves out a record that a power cut tore at any byte, also over older records', async () => {
      const [before, after] = (await written([1, 2, 3, 0, 5, 6])).slice(-2) as [Buffer, Buffer]
      expect(await sequences(4)).to.deep.equal([5, 6])
      await note(5)
      for (const at of changed(before, after)) {
        await writeFile(file(), Buffer.concat([after.subarray(0, at), before.subarray(at)]))
        expect(await sequences(4), `torn at ${at}`).to.deep.equal([5])
      }
    })

    it('refuses a flipped bit in any record that a later one or the note vouches for', async () => {
      const [one, two, three] = (await written([1, 2, 3])) as [Buffer, Buffer, Buffer]
      for (const [noted, places] of [
        [0, [0, 9, ...changed(one, two)]],
        [3, changed(two, three)],
      ] as const) {
        await note(noted)
        for (const at of places) {
          await writeFile(file(), three.with(at, three[at]! ^ (1 << (at % 8))))
          expect(await codeOf(), `byte ${at}`).to.equal('E_CELL_LOG_CORRUPT')
        }
      }
    })

    it('refuses a database that has lost a batch, and a file that is zeroed, cut short or missing', async () => {
      await written([1, 0, 3])
      await note(0)
      expect(await codeOf(0)).to.equal('E_CELL_LOG_CORRUPT')
      expect(await sequences(2)).to.deep.equal([3])
      for (const damage of [
        () => truncate(file(), 4096),
        () => writeFile(file(), Buffer.alloc(262_144)),
        () => rm(file()),
      ]) {
        await damage()
        expect(await codeOf(2)).to.equal('E_CELL_LOG_CORRUPT')
      }
    })
  })

  async function appendEach(log: DurableLog, from: number, to: number, data?: string): Promise<void> {
    for (let index = from; index <= to; index++) await log.append(write([entry(index, 1, data)], hardState(index - 1)))
  }

  const hasJournal = (directory = cell.path) => existsSync(join(directory, 'log', 'JOURNAL'))
  const versionOf = (name: string) =>
    cell.raw(name, async (raw) => {
      const sealed = await raw.get(Buffer.from('!cell-log!identity'))
      return identityFormat.decode(IDENTITY_KEY, unseal(IDENTITY_KEY, sealed!)).version
    })

  it('has every acknowledged write after a crash, and the new version only until the next start or stop', async () => {
    const crashes = await cell.using(async ({ log }) => {
      const copies: [directory: string, last: number][] = []
      const crash = async () => copies.push([await cell.copy(`crash-${copies.length}`), log.lastIndex])
      await appendEach(log, 1, 70)
      await crash()
      // These fill the journal, so that it begins again.
      await appendEach(log, 71, 140, 'x'.repeat(4000))
      await crash()
      await log.append({ entries: [], hardState: undefined, snapshot: snapshotAt(100) })
      await appendEach(log, 141, 145)
      await log.append(write([entry(145, 2)], { term: 2, vote: 2, commit: 144 }))
      await log.append(write([entry(146, 2)], { term: 3, vote: 3, commit: 145 }))
      await crash()
      return { copies, start: await log.read() }
    })
    expect([hasJournal(), await versionOf('log')]).to.deep.equal([false, 1])
    for (const [directory, last] of crashes.copies) {
      await cp(join(directory, 'log'), join(cell.path, `log-${last}`), { recursive: true })
      expect([hasJournal(directory), await versionOf(`log-${last}`)]).to.deep.equal([true, 2])
      const start = await cell.using(({ log }) => (expect(hasJournal(directory)).to.equal(false), log.read()), {
        directory,
      })
      expect([start.entries.at(-1)!.index, start.hardState.commit]).to.deep.equal([last, last - 1])
      if (last === 146) expect(start).to.deep.equal(crashes.start)
    }
  })

  it('is checked by doctor after a crash, wherever the database keeps its last batch', () =>
    cell.using(async ({ log }) => {
      await appendEach(log, 1, 70)
      for (const [at, batch] of [() => log.read(), () => log.defragment()].entries()) {
        await batch()
        await appendEach(log, log.lastIndex + 1, log.lastIndex + 3)
        const crashed = await cell.copy(`crash-${at}/cell`)
        const paths = { ...resolvePaths({ path: join(crashed, '..') }), data: join(crashed, '../db') }
        const findings = async () => (await checkStores(paths)).map(({ message }) => message).join()
        expect(await findings()).to.equal('no damage was found in their files')
        const file = join(crashed, 'log', 'JOURNAL')
        await writeFile(file, (await readFile(file)).fill(0, 530, 540))
        expect(await findings()).to.match(/^E_CELL_LOG_CORRUPT: .* is missing from JOURNAL/)
        await rm(file)
        expect(await findings()).to.match(/^E_CELL_LOG_CORRUPT: .* JOURNAL is missing/)
      }
    }))
})
