import fs from 'node:fs'
import { createRequire } from 'node:module'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { state } from '../simulation/system/kernel.ts'
import { levelBinding } from '../simulation/system/level/binding.ts'
import { Machine } from '../simulation/system/machine.ts'
import { Program } from '../simulation/system/process/program.ts'

// The log runs here without the bundle, which would get the stand-in for LevelDB from its loader.
const binding = createRequire(import.meta.url)('classic-level/binding.js')
for (const name of Object.getOwnPropertyNames(binding)) binding[name] = levelBinding[name]
const { openDatabase } = await import('../../node/base/storage/database.ts')
const { DurableLog } = await import('../../node/mesh/cell/log/log.ts')

const LIVES = 30 * Number(process.env['TEST_ROUNDS'] ?? 1)
const MEMBERS = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [] }

describe('a Raft log with a journal', () => {
  it('keeps what it acknowledged through kills and power cuts, and takes neither for damage', async function () {
    this.timeout(0)
    const { dice } = state
    const shared: { run?: () => Promise<unknown> } = {}
    Object.assign(globalThis, { shared })
    fs.writeFileSync(
      '/simulated/script.js',
      '(async function () { globalThis.runMain = async () => void globalThis.shared.run() })',
    )
    const machine = new Machine('ash', '10.9.1.1', new Program('/simulated/script.js', false))
    const directory = `${machine.home}/log`
    const faults: string[] = []
    // A process that is killed in a call sees an error, but runs no later event.
    const note = (error: Error) => void setImmediate(() => faults.push(String(error)))
    const dataOf = (index: number) => Buffer.alloc(index % 97 === 0 ? 5000 : 1 + ((index * 7919) % 3900), index)
    let acknowledged = { last: 0, term: 0 }

    async function work(onOpen: () => void): Promise<void> {
      const database = await openDatabase(directory, { onFatal: note, flushesMark: true })
      const log = await DurableLog.open({ meshId: 'mesh', peerId: 'ash', cell: 'home', database, directory })
      const { entries, hardState } = await log.read()
      expect(log.lastIndex).to.be.within(acknowledged.last, acknowledged.last + 1)
      expect(hardState.term).to.be.at.least(acknowledged.term)
      expect(entries.filter(({ index, data }) => !dataOf(index).equals(data))).to.have.length(0)
      acknowledged = { last: log.lastIndex, term: hardState.term }
      const term = hardState.term + 1
      onOpen()
      for (let left = dice.whole(60, 250); left > 0; left--) {
        const index = log.lastIndex + 1
        const entry = { index, term, kind: 'normal' as const, data: dataOf(index) }
        await log.append({ entries: [entry], hardState: { term, vote: 1, commit: index - 1 }, snapshot: undefined })
        acknowledged = { last: index, term }
        const snapshot = { index, term, configuration: MEMBERS, root: Uint8Array.of(1) }
        if (dice.chance(0.01)) await log.append({ entries: [], hardState: undefined, snapshot })
      }
      await log.finish()
    }

    let withJournal = 0
    for (let life = 1; life <= LIVES; life++) {
      shared.run = () => work(() => process.killAtCall(dice.whole(150, 700))).catch(note)
      const process = machine.spawn([])
      if (dice.chance(0.2)) process.killAtCall(dice.whole(1, 300))
      await Promise.race([process.end, delay(10_000).then(() => process.kill('SIGKILL'))])
      if (dice.chance(0.7)) await machine.cutPower()
      expect(faults).to.deep.equal([])
      if (fs.existsSync(`${directory}/JOURNAL`)) withJournal += 1
    }
    expect(withJournal).to.be.above(LIVES / 10)
  })
})
