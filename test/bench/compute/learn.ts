import { spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { ENCRYPTING } from '../../helpers/compute/encrypted-predictions.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { LONG_WORK } from '../../helpers/processes.ts'
import type { Figure, Report } from '../figure.ts'
import { encryptedFigures } from './learn-encrypted.ts'

const CELLS = ['alpha', 'beta', 'gamma', 'delta']
const COLUMNS = Array.from({ length: 64 }, (_, n) => `p${n}`)
const DIGITS = { label: 'digit', classes: [...'0123456789'], columns: COLUMNS, scale: 16, rows: 500 }
const PLANS = [
  {
    title: 'without noise',
    least: 92,
    settings: { name: 'plain', epsilon: 'none', rounds: 200, clip: 4, learning_rate: 2 },
  },
  { title: 'at ε = 3, δ = 10⁻⁵', least: 86, settings: { name: 'private', epsilon: 3 } },
]

function python(...args: unknown[]) {
  const script = fileURLToPath(new URL('learn.py', import.meta.url))
  const { status, stdout } = spawnSync('python3', [script, ...args.map(String)], { encoding: 'utf8' })
  return status === 0 ? JSON.parse(stdout) : undefined
}

/** Four operators in processes of their own, each with two or three of the ten digits. */
export async function benchLearn(): Promise<Report> {
  const rows = python('digits')
  if (rows === undefined) return { figures: [], remarks: ['Not measured: `python3` on the PATH lacks scikit-learn.'] }
  const mesh = await Operators.open()
  const file = async (name: string, part: number[][]) => {
    await writeFile(mesh.stage.path(name), [[...COLUMNS, 'digit'], ...part].join('\n'))
    return mesh.stage.path(name)
  }
  try {
    await mesh.found(CELLS)
    await Promise.all(CELLS.map((node) => mesh.runApart(node, { KAIROS_SIGNAL_SOURCE: 'none', ...ENCRYPTING })))
    await mesh.reach(1, CELLS)
    const split = Math.floor(0.9 * rows.length)
    for (const [n, node] of CELLS.entries()) {
      const own = await file(
        `${node}.csv`,
        rows.slice(0, split).filter((row) => row[64] % 4 === n),
      )
      await mesh.stage.did(node, ['data', 'add', 'digits', own, '--budget', 'unlimited'])
    }
    const [figures, test] = [[] as Figure[], await file('test.csv', rows.slice(split))]
    for (const plan of PLANS) figures.push(...(await train(mesh, plan, test)))
    figures.push(...(await encryptedFigures(mesh, 'plain', test, DIGITS.scale)))
    const remarks = [
      'The data are scikit-learn’s digits, with the last tenth for testing. Each operator has other classes.',
      'The encrypted round trip begins when both sides have loaded SEAL. The whole command includes the loading.',
    ]
    if (!figures.some(({ name }) => name.includes('dp-accounting')))
      remarks.push('ε was not compared: `python3` lacks dp-accounting.')
    return { figures, remarks }
  } finally {
    await mesh.close()
  }
}

async function train(mesh: Operators, { title, least, settings }, test: string): Promise<Figure[]> {
  const json = (node: string, ...args: string[]) => mesh.stage.json(node, args, LONG_WORK)
  await writeFile(mesh.stage.path('plan.yaml'), JSON.stringify({ ...DIGITS, ...settings }))
  const plan = await json('alpha', 'learn', 'propose', mesh.stage.path('plan.yaml'), '--with', CELLS.join(','))
  for (const node of CELLS) await json(node, 'learn', 'join', plan.cid, '--data', 'digits', '--yes')
  const started = performance.now()
  await json('beta', 'learn', 'status', plan.cid, '--wait')
  const roundMs = (performance.now() - started) / plan.rounds
  const { accuracy } = await json('beta', 'model', 'predict', settings.name, test)
  const figures = [
    { name: `accuracy on digits ${title}`, value: 100 * accuracy, unit: '%', target: `≥ ${least}` },
    { name: `one round ${title}`, value: roundMs, unit: 'ms' },
  ]
  const theirs =
    plan.privacy === null ? undefined : python('epsilon', plan.noiseMultiplier, plan.rounds, plan.privacy.delta)
  if (theirs === undefined) return figures
  const value = 100 * Math.abs(plan.privacy.epsilon / theirs - 1)
  return [...figures, { name: 'difference of the reported ε from dp-accounting', value, unit: '%', target: '≤ 1' }]
}
