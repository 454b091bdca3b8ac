import { execFileSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { COUNTER } from '../../helpers/compute/agent-scripts.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { endpointOf } from '../../helpers/keys/etcd-client.ts'
import { post } from '../cell/cell-load.ts'
import { quantile, type Figure, type Report } from '../figure.ts'

const STARTS = 50
const AWAKE = 256
const AGENTS = 64
const LOAD_MS = 10_000

async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return performance.now() - began
}

/** The resident memory of a node's child processes, in MB. */
function runnerMb(pid: number): number {
  const rows = execFileSync('ps', ['-A', '-o', 'ppid=,rss=']).toString().trim().split('\n')
  const children = rows.map((row) => row.trim().split(/\s+/).map(Number)).filter(([parent]) => parent === pid)
  return children.reduce((sum, [, kib]) => sum + kib * 1024, 0) / 1e6
}

export async function startFigures(cell: RealCell): Promise<Figure[]> {
  await cell.setLabel('a', 'a', 'bench', 'yes')
  const here = { script: COUNTER, labels: { bench: 'yes' } }
  const { url, token } = await endpointOf(cell.stage.path('a'))
  // `fetch` would add its own time, which is large beside 10 ms.
  const call = (route: string, body: object) =>
    post(`${url}/api/v1/${route}`, body, { authorization: `Bearer ${token}` })
  const [started, answered] = [[], []]
  for (let n = 0; n < STARTS; n++) {
    started.push(await timed(() => call('agents/start', { name: `s${n}`, ...here })))
    answered.push(await timed(() => call('agents/ask', { name: `s${n}`, method: 'total' })))
    await cell.post('a', 'agents/stop', { name: `s${n}` })
  }
  let answers = 0
  const many = await timed(async () => {
    await cell.post('a', 'collectives/start', { name: 'many', count: AWAKE, ...here })
    const { isDecided, answer } = await cell.post('a', 'collectives/ask', { name: 'many', method: 'total' })
    if (!isDecided) throw new Error('a member did not answer')
    answers = answer.length
  })
  const memory = runnerMb(cell.pid('a'))
  await cell.post('a', 'collectives/stop', { name: 'many' })
  const both = started.map((ms, n) => ms + answered[n])
  return [
    { name: 'waking an agent for its first answer, median', value: quantile(answered, 0.5), unit: 'ms' },
    { name: 'start of an agent on a warm node, median', value: quantile(started, 0.5), unit: 'ms', target: '≤ 10' },
    { name: 'start of an agent and its first answer, median', value: quantile(both, 0.5), unit: 'ms' },
    { name: 'agents that answer on one node', value: answers, unit: 'agents', target: `≥ ${AWAKE}` },
    { name: `${AWAKE} agents started and answering on one node`, value: many, unit: 'ms', target: '≤ 3000' },
    { name: `runner process with ${AWAKE} awake agents`, value: memory, unit: 'MB', target: '≤ 250' },
  ]
}

async function steps(cell: RealCell): Promise<Figure> {
  await cell.post('a', 'collectives/start', { name: 'busy', count: AGENTS, script: COUNTER })
  await cell.post('a', 'collectives/ask', { name: 'busy', method: 'total' })
  const { agents } = await cell.get('a', 'agents?collective=busy')
  const end = performance.now() + LOAD_MS
  async function client({ name, node }): Promise<void> {
    const read = async (file: string) => (await readFile(cell.stage.path(node, file), 'utf8')).trim()
    const [url, headers] = [
      `${await read('api')}/api/v1/agents/ask`,
      { authorization: `Bearer ${await read('api.token')}` },
    ]
    while (performance.now() < end) await post(url, { name, method: 'add' }, headers)
  }
  const ms = await timed(() => Promise.all([...agents, ...agents].map(client)))
  const { answer } = await cell.post('a', 'collectives/ask', { name: 'busy', method: 'total' })
  const value = (1000 * answer.reduce((sum, total) => sum + total)) / ms
  return { name: `durable steps, ${AGENTS} agents, three nodes`, value, unit: '/s', target: '≥ 1500' }
}

async function failover(cell: RealCell): Promise<Figure> {
  const leader = await cell.leader()
  await cell.post(leader, 'agents/move', { name: 'busy.0', node: leader })
  await cell.kill(leader)
  const body = { name: 'busy.0', method: 'add', id: 'after' }
  const value = await timed(async () => {
    const end = performance.now() + 60_000
    while (!(await cell.call(cell.running[0], 'agents/ask', { body })).ok)
      if (performance.now() > end) throw new Error('the agent does not answer again')
  })
  return { name: 'an agent answers again after its owner is killed', value, unit: 'ms', target: '≤ 10000' }
}

/** Three nodes of one cell, each in a process of its own. */
export async function benchAgents(): Promise<Report> {
  const cell = await RealCell.of(3, { apart: true })
  try {
    return {
      figures: [...(await startFigures(cell)), await steps(cell), await failover(cell)],
      remarks: [
        'A start is committed by three nodes. The agent gets its instance with its first message.',
        'Two HTTP clients for each agent ask its owner, without ids. The steps are counted in the agents’ state.',
        'The killed owner is also the leader of the cell.',
      ],
    }
  } finally {
    await cell.close()
  }
}
