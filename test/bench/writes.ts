import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { document, pidOf, Stage } from '../helpers/processes.ts'
import type { Figure, Report } from './figure.ts'

const DAY_MS = 86_400_000
/** The default spans the writes that come every five and every ten minutes. */
const WINDOW_MS = Number(process.env['BENCH_WRITES_S'] ?? 660) * 1000
/** The transducers fill their windows, and the cell lists its sites. */
const SETTLE_MS = 30_000
const PROFILE = ['--profile', 'test', '-q']
const MAINS = {
  KAIROS_SIGNAL_SOURCE: 'synthetic',
  KAIROS_SIGNAL_PERIOD_S: '0.02',
  KAIROS_SIGNAL_RATE_HZ: '200',
  KAIROS_SIGNAL_SYNTHETIC_FREQUENCY_HZ: '49.98',
  KAIROS_MASTER_TAU_MAX: '2',
}

export async function benchWrites(): Promise<Report> {
  const [mains, noise] = await Promise.all([
    written('a 49.98 Hz signal', MAINS, { light: '≤ 30', full: '≤ 120' }),
    written('noise', { ...MAINS, KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'noise' }, { light: '≤ 30', full: '≤ 300' }),
  ])
  const remark =
    `A new mesh of one full node and one light site was watched for ${WINDOW_MS / 1000} s, and Linux's \`write_bytes\` of each ` +
    'process was scaled to a day. Both nodes expect 50 Hz. A short window misses LevelDB’s compactions, and the batch of epochs ' +
    'that a light node writes every 15 minutes. `BENCH_WRITES_S` sets a longer time.'
  return { figures: [...mains, ...noise], remarks: [remark] }
}

async function written(signal: string, env: NodeJS.ProcessEnv, targets: Record<string, string>): Promise<Figure[]> {
  const stage = await Stage.open()
  try {
    await stage.did('full', ['init', '--name', 'full', ...PROFILE])
    await stage.runApart('full', [], { env })
    const ticket = await stage.did('full', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did('light', ['join', ticket.trim(), '--name', 'light', ...PROFILE])
    await stage.runApart('light', [], { env })
    await delay(SETTLE_MS)
    const before = await countsOf(stage)
    await delay(WINDOW_MS)
    const after = await countsOf(stage)
    const inDay = (what: keyof typeof after): number => ((after[what] - before[what]) * DAY_MS) / WINDOW_MS
    const figures = (
      [
        ['light', 'light site'],
        ['full', 'full node'],
      ] as const
    ).map(([node, role]) => ({
      name: `written in a day with ${signal}: ${role}`,
      value: inDay(node) / 1e6,
      unit: 'MB',
      target: targets[node]!,
    }))
    return [...figures, { name: `epochs in a day with ${signal}`, value: inDay('height'), unit: 'epochs' }]
  } finally {
    await stage.close()
  }
}

async function countsOf(stage: Stage): Promise<Record<'light' | 'full' | 'height', number>> {
  const bytesOf = async (node: string): Promise<number> => {
    const io = await readFile(`/proc/${await pidOf(stage.path(node))}/io`, 'latin1')
    return Number(/^write_bytes: (\d+)$/m.exec(io)![1])
  }
  const epoch = await document<{ height: number; reports: number }>(stage.path('light'), 'epochs/show')
  if (epoch?.reports !== 2) throw new Error('the last epoch on the light site does not count both sites')
  return { light: await bytesOf('light'), full: await bytesOf('full'), height: epoch.height }
}
