import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { cleanEnv, ROOT } from '../../helpers/kairos.ts'
import { Nodes } from '../../unit/consensus/bft/nodes.ts'
import { heldAgainst, inTurns, median, quantile, type Figure, type Peer, type Report } from '../figure.ts'
import { FourComets, type Blocks } from './mesh-cometbft.ts'
import { recordFigures } from './mesh-record.ts'
import { FourValidators } from './mesh-validators.ts'

const LAUNCHER = join(ROOT, 'bootstrap/local-mesh/main.ts')
const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 3)
/** V8 still compiles the paths of an epoch during this time, which a validator pays only once. */
const WARM_UP_MS = 20_000
const MEASURE_MS = 15_000
/** As many as four operators may move at once. */
const TRANSACTIONS = 16
const TEN = 10
const TEN_HEIGHTS = 30

/** The nine processes of `npm start`, and the chain: four validators beside CometBFT, and what an epoch costs. */
export async function benchMesh(peers: ReadonlySet<Peer>): Promise<Report> {
  const version = peers.has('cometbft') ? FourComets.version() : undefined
  const blocks = await blocksBeside(version)
  const isMissing = peers.has('cometbft') && version === undefined
  const remarks = isMissing ? ['CometBFT was asked for, but there is no `cometbft` on the PATH.'] : []
  const figures = [...(await localMesh()), ...blocks, await tenInOneProcess(), ...(await recordFigures())]
  const method = `Local mesh: ${ROUNDS === 1 ? 'one start' : `medians of ${ROUNDS} starts`}. Validators: all blocks and commands of ${ROUNDS === 1 ? 'one fresh mesh' : `${ROUNDS} fresh meshes`} of each side, in turn, each with ${MEASURE_MS / 1000} s of blocks and ${TRANSACTIONS} commands after a warm-up of ${WARM_UP_MS / 1000} s. The p99 of commands is thus the slowest one.`
  return { figures, remarks: [method, ...remarks] }
}

/** From nothing, and from the directories that they left. */
async function localMesh(): Promise<Figure[]> {
  const path = await mkdtemp(join(tmpdir(), 'kairos-mesh-'))
  try {
    const { fresh, again } = await inTurns(ROUNDS, {
      fresh: () => readySeconds(path, '--fresh'),
      again: () => readySeconds(path),
    })
    return [
      { name: 'local mesh of nine, from nothing: ready', value: quantile(fresh!, 0.5), unit: 's', target: '≤ 10' },
      { name: 'local mesh of nine, again: ready', value: quantile(again!, 0.5), unit: 's', target: '≤ 20' },
    ]
  } finally {
    await rm(path, { recursive: true, force: true })
  }
}

async function readySeconds(path: string, ...flags: string[]): Promise<number> {
  const args = [LAUNCHER, '--once', '--json', '--path', path, ...flags]
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: cleanEnv() })
  return (JSON.parse(stdout) as { readyMs: number }).readyMs / 1000
}

/** @param version - of CometBFT, where it is measured too */
async function blocksBeside(version: string | undefined): Promise<Figure[]> {
  const decisions: { p50: number; p99: number }[] = []
  const validators = async (): Promise<Blocks> => {
    const four = await FourValidators.start()
    try {
      await delay(WARM_UP_MS)
      const blocks = await four.measure(MEASURE_MS)
      decisions.push(await four.finalizedMs())
      return blocks
    } finally {
      await four.close()
    }
  }
  const peer = version === undefined ? {} : { [`CometBFT ${version}`]: cometBlocks }
  const measured = await inTurns(ROUNDS, { 'four validators': validators, ...peer })
  const [ours = [], theirs = []] = Object.entries(measured).map(([who, rounds]) => blockFigures(who, rounds))
  const [p50, p99] = [median(decisions, (one) => one.p50), median(decisions, (one) => one.p99)]
  return [
    ...ours.map((figure, at) => heldAgainst(figure, theirs[at], '≤')),
    { name: 'four validators: start of a height to its decision, p50', value: p50, unit: 'ms' },
    { name: 'four validators: start of a height to its decision, p99', value: p99, unit: 'ms' },
    { name: 'four validators: p99 over p50 of that', value: p99 / p50, unit: '×', target: '≤ 3' },
    ...theirs,
  ]
}

async function cometBlocks(): Promise<Blocks> {
  const comets = await FourComets.start()
  try {
    await delay(WARM_UP_MS)
    return await comets.measure(MEASURE_MS, TRANSACTIONS)
  } finally {
    await comets.close()
  }
}

function blockFigures(of: string, rounds: readonly Blocks[]): Figure[] {
  const figures = {
    'a block every': rounds.flatMap(({ intervals }) => intervals),
    'a command until it is final': rounds.flatMap(({ transactions }) => transactions),
  }
  return Object.entries(figures).flatMap(([what, taken]) =>
    [0.5, 0.99].map((share) => {
      const name = `${of}: ${what}, p${share * 100}`
      return { name, value: quantile(taken, share), unit: 'ms' }
    }),
  )
}

/** The driver and the engine with real signatures; time on the wire is virtual and not counted. */
async function tenInOneProcess(): Promise<Figure> {
  const nodes = await Nodes.create({ count: TEN, pace: { epochMs: 1, idleEpochMs: 1 } })
  nodes.startAll()
  await nodes.reach(2)
  const began = performance.now()
  await nodes.reach(2 + TEN_HEIGHTS)
  const value = (performance.now() - began) / TEN_HEIGHTS
  await nodes.stop()
  return { name: 'ten validators in one process, work for a block of all', value, unit: 'ms', target: '≤ 1000' }
}
