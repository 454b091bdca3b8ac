import { mkdirSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { RealCell } from '../../helpers/cell/cell.ts'
import { ended, startKairos } from '../../helpers/kairos.ts'
import type { Figure } from '../figure.ts'
import { memoryOf } from '../cell/state-nodes.ts'

const FILES = Number(process.env['BENCH_FILES'] ?? 200_000)
const SAMPLE_MS = 200

/** `kairos add -r` of many small files. They lie in one directory, which is the case that needs the most memory. */
export async function benchManyFiles(): Promise<Figure[]> {
  const cell = await RealCell.of(1, { apart: true })
  try {
    const folder = cell.stage.path('files')
    mkdirSync(folder)
    for (let number = 0; number < FILES; number++)
      writeFileSync(join(folder, `file-${number}.txt`), `${number} `.padEnd(200, 'x'))
    const began = performance.now()
    const commandMb = await peakOfCommand(['--path', cell.stage.path('a'), 'add', '--no-pin', '-rQ', folder])
    const seconds = (performance.now() - began) / 1000
    const what = `add of ${FILES.toLocaleString('en').replaceAll(',', ' ')} small files`
    return [
      {
        name: `${what}: peak memory of the node`,
        value: (await memoryOf(cell, 'a')).highest,
        unit: 'MB',
        target: '≤ 600',
      },
      { name: `${what}: peak memory of the command`, value: commandMb, unit: 'MB', target: '≤ 600' },
      { name: what, value: FILES / seconds, unit: 'files/s' },
    ]
  } finally {
    await cell.close()
  }
}

/** Returns the highest resident memory that the kernel reported before the command ended, in MB. */
async function peakOfCommand(args: string[]): Promise<number> {
  const child = startKairos(args)
  let peak = 0
  const sample = async (): Promise<void> => {
    const status = await readFile(`/proc/${child.pid}/status`, 'utf8').catch(() => '')
    peak = Math.max(peak, Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1000))
  }
  const timer = setInterval(() => void sample(), SAMPLE_MS)
  const { code, stderr } = await ended(child).finally(() => clearInterval(timer))
  if (code !== 0) throw new Error(`not added: ${stderr}`)
  return peak
}
