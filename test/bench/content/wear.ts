import { randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { directorySize } from '../../../node/base/storage/directory-size.ts'
import { ended, startKairos } from '../../helpers/kairos.ts'
import { pidOf, Stage } from '../../helpers/processes.ts'
import type { Report } from '../figure.ts'

const TREES = Number(process.env['BENCH_TREES'] ?? 10)
const TREE_MB = Number(process.env['BENCH_MB'] ?? 300)
/** A node that writes less than this in a second has ended its compactions. */
const CALM_BYTES = 500_000

export async function benchWear(): Promise<Report> {
  const stage = await Stage.open()
  async function run(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await ended(startKairos(['--path', stage.path('one'), ...args]))
    if (code !== 0) throw new Error(`${args[0]} has failed: ${stderr}`)
    return stdout.trim()
  }
  try {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test', '-q'])
    await stage.runApart('one', [], { env: { KAIROS_SIGNAL_SOURCE: 'none' } })
    const pid = (await pidOf(stage.path('one')))!
    const before = await countWritten(pid)
    const [roots, ratios] = [[] as string[], [] as number[]]
    for (let added = 0; roots.length < TREES;) {
      added += writeTree(stage.path('tree'))
      roots.push(await run('add', '-rQ', '--pin', '--wait', stage.path('tree')))
      if (roots.length === 1 || roots.length === TREES) ratios.push(((await countWritten(pid)) - before) / added)
    }
    const size = await directorySize(stage.path('one', 'blocks'))
    await run('pin', 'rm', roots[0]!)
    await run('repo', 'gc')
    const freed = size - (await directorySize(stage.path('one', 'blocks')))
    const figures = [
      { name: 'wear: first tree', value: ratios[0]!, unit: 'times', target: '≤ 2.5' },
      { name: 'wear: all trees', value: ratios.at(-1)!, unit: 'times', target: '≤ 2.5' },
      { name: 'wear: given back', value: (100 * freed) / (size / TREES), unit: '%', target: '≥ 90' },
    ]
    const remark =
      `One node adds and pins ${TREES} trees of ${TREE_MB} MB, with random files of 1 to 64 KiB (15 KiB on average). ` +
      'Linux’s `write_bytes` of the whole process counts. The first tree is then unpinned and collected.'
    return { figures, remarks: [remark] }
  } finally {
    await stage.close()
  }
}

/** @returns the bytes of its files */
function writeTree(root: string): number {
  rmSync(root, { recursive: true, force: true })
  let bytes = 0
  for (let file = 0; bytes < TREE_MB * 1e6; file++) {
    const directory = join(root, String(Math.floor(file / 100)))
    if (file % 100 === 0) mkdirSync(directory, { recursive: true })
    const size = Math.round(1024 * 64 ** ((file % 100) / 99))
    writeFileSync(join(directory, String(file)), randomBytes(size))
    bytes += size
  }
  return bytes
}

async function countWritten(pid: number): Promise<number> {
  for (let last = -Infinity; ; await delay(1000)) {
    const bytes = Number(/^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))![1])
    if (bytes - last < CALM_BYTES) return bytes
    last = bytes
  }
}
