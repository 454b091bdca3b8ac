import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { RealCell } from '../helpers/cell/cell.ts'
import { BIN } from '../helpers/kairos.ts'
import type { Figure, Report } from './figure.ts'
import { plantPins } from './content/pins-planted.ts'

const PINS = 100_000
const FILES = 16
const FILE_BYTES = 32_000_000
const SAMPLE_MS = 20
const LONGEST_MS = 300_000

export async function benchBackup(): Promise<Report> {
  const figures = [
    ...(await measured('100 000 pins', ['--no-content'], async (cell) => {
      await cell.end('a')
      await plantPins(cell, PINS)
      await cell.run('a')
      await cell.leader()
      await cell.call('a', 'pins?order=name&limit=1', { timeoutMs: LONGEST_MS })
    })),
    ...(await measured('512 MB of content', [], async (cell) => {
      for (let n = 0; n < FILES; n++)
        await cell.stage.did('a', ['add', '-Q', '-', '--pin', '--wait'], { input: randomBytes(FILE_BYTES) })
      // A new process, so that memory which adding has left free does not hide what the backup takes.
      await cell.end('a')
      await cell.run('a')
      await cell.leader()
    })),
  ]
  return { figures, remarks: ['One client writes during each backup. Memory is the anonymous part of the RSS.'] }
}

async function measured(what: string, flags: string[], fill: (cell: RealCell) => Promise<void>): Promise<Figure[]> {
  const cell = await RealCell.open({ apart: true })
  try {
    await cell.found('a')
    await cell.leader()
    await fill(cell)
    const file = cell.stage.path('backup')
    const before = anonymousMb(cell.pid('a'))
    let [highest, writes] = [before, 0]
    const sampler = setInterval(() => (highest = Math.max(highest, anonymousMb(cell.pid('a')))), SAMPLE_MS)
    const done = new AbortController()
    const backup = seconds(() => cell.stage.did('a', ['backup', ...flags, '-o', file], { bin: BIN }))
    const ended = backup.finally(() => done.abort())
    while (!done.signal.aborted) await cell.setLabel('a', 'a', 'n', String(writes++))
    clearInterval(sampler)
    const backupSeconds = await ended
    await cell.end('a')
    const restoreSeconds = await seconds(() => cell.stage.did('b', ['restore', file], { bin: BIN }))
    return [
      { name: `backup of ${what}: extra memory of the node`, value: highest - before, unit: 'MB', target: '≤ 100' },
      { name: `backup of ${what}: time`, value: backupSeconds, unit: 's' },
      { name: `backup of ${what}: writes meanwhile`, value: writes, unit: 'writes' },
      { name: `backup of ${what}: file`, value: (await stat(file)).size / 1e6, unit: 'MB' },
      { name: `restore of ${what}: time`, value: restoreSeconds, unit: 's' },
    ]
  } finally {
    await cell.close()
  }
}

function anonymousMb(pid: number): number {
  return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1000
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return (performance.now() - began) / 1000
}
