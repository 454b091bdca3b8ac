import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { serialize } from 'node:v8'
import { simulateCrowd } from '../simulation/mesh/crowd/run.ts'
import { SIZES } from '../simulation/mesh/crowd/sizes.ts'
import { PERIOD_MS, type Input } from '../simulation/mesh/crowd/world.ts'
import type { Figure, Report } from './figure.ts'
import { CROWDS } from './scale.ts'

const OPTIONS = { ...CROWDS.at(-1)!, seed: 1, epochs: 4, isSigned: true }

const LINK_MS = 50
/** A round takes a proposal, the prevotes and the precommits. */
const HOPS_OF_ROUND = 3
const REMARK =
  'For the figures without a network, the crowd makes Ed25519 signatures. A process of its own then takes everything ' +
  'that reached one node, verifies it with the product’s code, and stores the epochs on disk. It is not a whole node: ' +
  'libp2p, the BFT engine and Raft do not run, and its memory includes the keys of the crowd.'

/** Adds the latencies, and what one validator and one site need, to a report on the crowd. */
export async function withFedNodes({ figures, remarks }: Report): Promise<Report> {
  return { figures: [...figures, ...(await latencies()), ...(await fedFigures())], remarks: [...remarks, REMARK] }
}

/** A report is signed after one epoch, named by the precommits of the next, and counted in the one after that. */
async function latencies(): Promise<Figure[]> {
  let [began, slowestMs] = [0, 0]
  const onInput = ({ type, at }: Input): void => {
    if (type === 'epoch') began = at
    else if (type === 'summary') slowestMs = Math.max(slowestMs, at - began)
  }
  const size = CROWDS.findLast(({ sites }) => sites <= SIZES.thousand.sites)!
  await simulateCrowd({ ...size, seed: 1, epochs: 2, linkMs: LINK_MS, onInput })
  const among = `among ${size.sites} nodes with links of ${LINK_MS} ms`
  const finalMs = Math.max(slowestMs, PERIOD_MS) - LINK_MS + 2 * HOPS_OF_ROUND * LINK_MS
  return [
    {
      name: `simulated: from an epoch to the last summary for the next, ${among}`,
      value: slowestMs,
      unit: 'ms',
      target: '≤ 1000',
    },
    {
      name: `derived: from a report to the final epoch that counts it, beyond the interval, ${among}`,
      value: finalMs,
      unit: 'ms',
      target: '≤ 1000',
    },
  ]
}

/** Records what a crowd with real signatures sends to one node, and feeds that to a validator and to a site. */
async function fedFigures(): Promise<Figure[]> {
  const inputs: Input[] = []
  const { violations } = await simulateCrowd({ ...OPTIONS, onInput: (input) => inputs.push(input) })
  if (violations.length > 0) throw new Error(violations.join(', '))
  const folder = await mkdtemp(join(tmpdir(), 'kairos-fed-'))
  try {
    await writeFile(join(folder, 'inputs'), serialize({ options: OPTIONS, inputs }))
    const figures: Figure[] = []
    for (const role of ['validator', 'site']) {
      const command = [join(import.meta.dirname, 'scale-replay.ts'), folder, role]
      const { cpu, rssMb } = JSON.parse((await promisify(execFile)(process.execPath, command)).stdout)
      const [name, isValidator] = [
        `measured without a network: a ${role} among ${OPTIONS.sites} nodes`,
        role !== 'site',
      ]
      figures.push({ name: `${name}, CPU`, value: cpu, unit: '% of a core', ...(isValidator && { target: '≤ 50' }) })
      if (isValidator) figures.push({ name: `${name}, RSS`, value: rssMb, unit: 'MB', target: '≤ 400' })
    }
    return figures
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
