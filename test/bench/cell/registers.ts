import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { openLines } from '../../helpers/api/api-rows.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { quantile, type Figure, type Report } from '../figure.ts'

const REGISTERS = 1000
const MESSAGES = 1_000_000
const BATCH = 1000
/** The publisher stays at most this many messages ahead, so that the subscriber is not cut off. */
const WINDOW = 10_000
const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }
const CROSSINGS = 30
/** A node pauses for 50 ms after each frame of gossip. */
const CROSSING_PAUSE_MS = 100

/** Two cells of one node each, in processes of their own. */
export async function benchRegisters(): Promise<Report> {
  const mesh = await Operators.open()
  const done = new AbortController()
  try {
    await mesh.found(['alpha', 'beta'])
    return {
      figures: [await healing(mesh, done.signal), await crossing(mesh, done.signal), await messages(mesh, done.signal)],
      remarks: [
        'Both nodes wrote every register while the other was stopped. The time runs from their connection to equal digests.',
        `One HTTP client publishes messages of 16 bytes in batches of ${BATCH} with \`local\`, and another parses each.`,
      ],
    }
  } finally {
    done.abort()
    await mesh.close()
  }
}

async function call(mesh: Operators, node: string, route: string, body?: object) {
  const answer = await mesh.call(node, route, body)
  if (!answer.ok) throw new Error(`${route} on ${node}: ${answer.code}`)
  return answer.data
}

async function healing(mesh: Operators, signal: AbortSignal): Promise<Figure> {
  for (const node of ['alpha', 'beta']) {
    await mesh.runApart(node, SILENT)
    await call(mesh, node, 'spaces/create', { name: 'crew', writers: ['alpha', 'beta'] })
    for (let n = 0; n < REGISTERS; n++) await call(mesh, node, 'registers/set', { key: `crew/${n}`, value: node })
    if (node === 'alpha') await mesh.end(node)
  }
  const events = await openLines(mesh.stage.path('beta'), 'events', signal)
  const connected = Promise.withResolvers<number>()
  events.on('line', (line) => line === 'event: peer.connected' && connected.resolve(performance.now()))
  await mesh.runApart('alpha', SILENT)
  const digestOf = async (node: string) => (await call(mesh, node, 'spaces')).spaces[0].digest
  while ((await digestOf('alpha')) !== (await digestOf('beta'))) await delay(10)
  const value = performance.now() - (await connected.promise)
  return { name: `${REGISTERS} registers are equal after a partition heals`, value, unit: 'ms', target: '≤ 1000' }
}

async function crossing(mesh: Operators, signal: AbortSignal): Promise<Figure> {
  const lines = await openLines(mesh.stage.path('beta'), 'registers/watch?prefix=crew/crossing', signal)
  await once(lines, 'line')
  const times: number[] = []
  while (times.length < CROSSINGS) {
    await delay(CROSSING_PAUSE_MS)
    const began = performance.now()
    const seen = once(lines, 'line').then(() => performance.now() - began)
    await call(mesh, 'alpha', 'registers/set', { key: 'crew/crossing', value: String(times.length) })
    times.push(await seen)
  }
  return { name: 'a register reaches another cell, median', value: quantile(times, 0.5), unit: 'ms', target: '≤ 1000' }
}

async function messages(mesh: Operators, signal: AbortSignal): Promise<Figure> {
  const lines = await openLines(mesh.stage.path('alpha'), 'topics/subscribe?subject=bench.>', signal)
  let received = 0
  lines.on('line', (line) => (received += Number(JSON.parse(line).type === 'message')))
  const batch = {
    messages: Array.from({ length: BATCH }, () => ({ subject: 'bench.a', data: 'x'.repeat(16) })),
    local: true,
  }
  const started = performance.now()
  for (let sent = 0; received < MESSAGES;) {
    if (sent < MESSAGES && sent - received < WINDOW)
      sent += (await call(mesh, 'alpha', 'topics/publish-batch', batch)).published
    else await delay(1)
  }
  const value = (1000 * MESSAGES) / (performance.now() - started)
  return { name: 'topic messages between local clients', value, unit: '/s', target: '≥ 100000' }
}
