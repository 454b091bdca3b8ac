/** Runs where there is only loopback, so every packet on it belongs to the three members. */
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { Figure } from '../figure.ts'
import { answer } from '../loopback-only.ts'
import { ThreeEtcds } from './cell-etcd.ts'
import { ThreeNodes } from './cell-nodes.ts'
import { elections } from './cell.ts'

type Counts = Record<'cpuMs' | 'bytes' | 'packets', number>
export type IdleDay = Counts & { elections: Figure[] }

/** Linux counts CPU time in hundredths of a second. */
const TICK_MS = 10
const who = process.argv[3]
const [settleS = 0, windowS = 0, kills = 0] = process.argv.slice(4).map(Number)

await answer(async (): Promise<IdleDay> => {
  const members = await (who === 'etcd' ? ThreeEtcds : ThreeNodes).start()
  try {
    // A cell that has never stored a key would not have loaded that feature and its timers.
    if (members instanceof ThreeNodes)
      for (const name of ['a', 'b', 'c'] as const) await (await members.writer(name))('first')
    await delay(settleS * 1000)
    const before = count()
    await delay(windowS * 1000)
    const after = count()
    const scale = (key: keyof Counts): number => ((after[key] - before[key]) * 86_400) / windowS
    const day: IdleDay = { cpuMs: scale('cpuMs'), bytes: scale('bytes'), packets: scale('packets'), elections: [] }
    if (members instanceof ThreeNodes)
      for (const fault of ['killed', 'frozen'] as const)
        day.elections.push(...(await elections(members, kills, { fault, isQuiet: true })))
    return day
  } finally {
    await members.close()
  }
})

/** `/proc` has the ids that the processes bear outside the namespace, so the members are found by their parent. */
function count(): Counts {
  const self = readFileSync('/proc/self/stat', 'latin1').split(' ')[0]
  const members = readdirSync('/proc')
    .map(readStat)
    .filter((fields) => fields[1] === self)
  if (members.length !== 3) throw new Error(`${members.length} members run instead of 3`)
  const [, bytes, packets] = /lo: *(\d+) +(\d+)/.exec(readFileSync('/proc/self/net/dev', 'latin1'))!
  const ticks = members.reduce((sum, fields) => sum + Number(fields[11]) + Number(fields[12]), 0)
  return { cpuMs: ticks * TICK_MS, bytes: Number(bytes), packets: Number(packets) }
}

function readStat(pid: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1]!.split(' ')
  } catch {
    return []
  }
}
