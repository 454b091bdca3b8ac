import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { Checkout } from '../../helpers/checkout.ts'
import { BIN } from '../../helpers/kairos.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'
import { heldAgainst, inTurns, median, type Bench, type Figure } from '../figure.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 9)
const READS = 50
/** Each change finds the chain at rest, which is the best case for a release that waits for an epoch. */
const REST_MS = 2500
const LOOK_MS = 5

/** Two owners with one node each, and the default pace of epochs. */
async function openOwners(stage: Stage, bin: string) {
  const did = (node: string, ...args: string[]) => stage.did(node, args, { bin })
  const run = async (node: string) =>
    stage.runApart(node, [], { bin, env: { KAIROS_NETWORK_LISTEN: `/ip4/127.0.0.1/tcp/${await freePort()}` } })
  await did('alpha', 'init', '--name', 'alpha', '--cell', 'alpha', '--profile', 'test', '-q')
  await run('alpha')
  const ticket = (await did('alpha', 'invite', '-q', '--operator', 'beta')).trim()
  await did('beta', 'join', ticket, '--name', 'beta', '--profile', 'test', '-q')
  await run('beta')
  await eventually('beta has its seat', () =>
    did('beta', 'kv', 'set', 'a', 'b').then(
      () => true,
      () => false,
    ),
  )
  async function call(node: string, path: string, body?: object): Promise<string> {
    const read = (file: string): string => readFileSync(stage.path(node, file), 'utf8').trim()
    const headers = { authorization: `Bearer ${read('api.token')}`, 'content-type': 'application/json' }
    const init = body && { method: 'POST', body: JSON.stringify(body) }
    const response = await fetch(`${read('api')}/api/v1/${path}`, { headers, ...init })
    if (body && !response.ok) throw new Error(await response.text())
    return response.text()
  }
  async function measure(write: [path: string, body: object], question: string, value: string) {
    await delay(REST_MS)
    const began = performance.now()
    await call('alpha', ...write)
    while (!(await call('beta', question)).includes(value)) await delay(LOOK_MS)
    const publish = performance.now() - began
    // The epochs that attest the change would otherwise run beside the reads.
    await delay(REST_MS)
    const rested = performance.now()
    for (let count = 0; count < READS; count++) await call('beta', question)
    return { publish, read: (performance.now() - rested) / READS }
  }
  return {
    async name() {
      const input = randomUUID()
      const cid = (await stage.did('alpha', ['add', '-Q', '-', '--pin'], { bin, input })).trim()
      return measure(['names/set', { name: 'news', cid, share: ['beta'] }], 'cat?path=@alpha/news', input)
    },
    key(value = randomUUID()) {
      return measure(['kv/put', { key: 'shared/news', value }], 'kv/get?key=shared/news&cell=alpha', value)
    },
  }
}

/** Holds the time until another owner reads a new version against the last release. */
export const benchPublishing: Bench = async () => {
  const released = await Checkout.of(LAST_RELEASE)
  if (released === undefined) throw new Error(`the history lacks ${LAST_RELEASE}`)
  const [stages, figures] = [[await Stage.open(), await Stage.open()], [] as Figure[]]
  try {
    const [ours, theirs] = [await openOwners(stages[0]!, BIN), await openOwners(stages[1]!, released.bin)]
    for (const what of ['name', 'key'] as const) {
      const { now, before } = await inTurns(ROUNDS + 1, { now: () => ours[what](), before: () => theirs[what]() })
      for (const [kind, task, share] of [
        ['publish', `a new version of a ${what} until another owner reads it`, 0.5],
        ['read', `reading an unchanged ${what} of another owner`, 1.15],
      ] as const) {
        const figure = (name: string, times: typeof now) => ({
          name,
          value: median(times!.slice(1), (one) => one[kind]),
          unit: 'ms',
        })
        const peer = figure(`the last release: ${task}`, before)
        figures.push(heldAgainst(figure(task, now), peer, '≤', share), peer)
      }
    }
  } finally {
    await Promise.all(stages.map((stage) => stage.close()))
  }
  return { figures, remarks: [`The times are medians of ${ROUNDS} rounds in turn.`] }
}
