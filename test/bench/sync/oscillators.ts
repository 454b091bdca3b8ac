import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { wrapped } from '../../../node/sensing/signals/oscillators/motion.ts'
import { Oscillator } from '../../../node/sensing/signals/oscillators/oscillator.ts'
import type { SignalComparison, WatchRow } from '../../../node/sensing/signals/routes.ts'
import { document, eventually, Stage } from '../../helpers/processes.ts'
import { SEED } from '../../helpers/seeds.ts'
import { quantile, type Figure } from '../figure.ts'

const BEATS = 200
const CYCLES = 30
const TRIALS = 10
const HONEST = ['one', 'two', 'a', 'b', 'c', 'd', 'e']
/** What each liar says, given the phase that it should have said. */
const LIARS: Record<string, (turns: number) => { turns: number; hertz: number }> = {
  opposite: (turns) => ({ turns: (turns + 0.5) % 1, hertz: 1 }),
  ahead: (turns) => ({ turns: (turns + 0.12) % 1, hertz: 1.5 }),
  erratic: (turns) => ({ turns: (1000 * turns + 0.37) % 1, hertz: 0.5 }),
}

interface Pushed {
  url: string
  token: string
}

/** Oscillators and acting, on real nodes. `one` and `two` have processes of their own. */
export async function benchOscillators(): Promise<Figure[]> {
  const stage = await Stage.open()
  const ended = new AbortController()
  try {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one')
    await join(stage, 'two')
    await stage.runApart('two')
    const figures = [
      await beatsApart(stage, ended.signal),
      await afterSample(stage, ended.signal),
      await afterSlot(stage, ended.signal),
    ]
    return [...(await amongLiars(stage)), ...figures]
  } finally {
    ended.abort()
    await stage.close()
  }
}

async function join(stage: Stage, name: string): Promise<void> {
  const ticket = await stage.did('one', ['invite', '--role', 'light', '--allow', 'all', '-q'])
  await stage.did(name, ['join', ticket.trim(), '--name', name, '--profile', 'test'])
}

const add = (stage: Stage, node: string, line: string) =>
  stage.json<Pushed>(node, ['signal', 'add', ...line.split(' ')])

/** Collects the rows of a watch, each with the time of its arrival. */
export async function watch(stage: Stage, node: string, path: string, signal: AbortSignal) {
  const [api, token] = await Promise.all(['api', 'api.token'].map((name) => readFile(stage.path(node, name), 'utf8')))
  const headers = { authorization: `Bearer ${token!.trim()}` }
  const { body } = await fetch(`${api!.trim()}/api/v1/signals/${path}`, { headers, signal })
  const rows: (WatchRow & { arrived: number })[] = []
  createInterface({ input: Readable.fromWeb(body as never) })
    .on('line', (line) => line.trim() !== '' && rows.push({ ...JSON.parse(line), arrived: performance.now() }))
    .on('error', () => undefined)
  return rows
}

async function beatsApart(stage: Stage, signal: AbortSignal): Promise<Figure> {
  await add(stage, 'one', 'beat --oscillator --rhythm 9Hz --start-phase 20')
  await add(stage, 'two', 'beat --oscillator --rhythm 9Hz --start-phase 130')
  const [first, second] = await Promise.all(
    ['one', 'two'].map((node) => watch(stage, node, 'beat/watch?beats=true', signal)),
  )
  const beats = (rows: typeof first) => rows!.filter(({ type, locked }) => type === 'beat' && locked)
  await eventually('both have beaten', () => Math.min(beats(first).length, beats(second).length) > BEATS + 20, 90_000)
  const apart = beats(first)
    .slice(-BEATS - 5, -5)
    .map(({ arrived }) => Math.min(...beats(second).map((other) => Math.abs(other.arrived - arrived))))
  for (const node of ['one', 'two']) await stage.did(node, ['signal', 'rm', 'beat'])
  return { name: 'beats of two nodes on loopback, apart, p99', value: quantile(apart, 0.99), unit: 'ms', target: '≤ 5' }
}

/** Pushes a wave of 50 Hz from one time to another, in Unix seconds. */
async function push({ url, token }: Pushed, fromS: number, toS: number, volts = 9): Promise<void> {
  const ticks = Array.from({ length: Math.round(200 * (toS - fromS)) }, (_, k) => Math.round(200 * fromS) + k)
  const body = ticks.map((k) => `w v=${[volts, 0, -volts, 0][k % 4]} ${k * 5}000000`).join('\n')
  await fetch(url, { method: 'POST', headers: { authorization: `Token ${token}` }, body })
}

/** The milliseconds from the start of a push until the watcher has the loss of the lock. */
async function lossDelay(rows: Awaited<ReturnType<typeof watch>>, cut: () => Promise<void>): Promise<number> {
  const began = performance.now()
  await cut()
  const loss = await eventually('the lock is lost', () =>
    rows.find(({ locked, arrived }) => !locked && arrived > began),
  )
  return loss.arrived - began
}

async function afterSample(stage: Stage, signal: AbortSignal): Promise<Figure> {
  const site = await add(stage, 'one', 'mains --push --rhythm 50Hz --rate 200 --times utc --chain --window 2s')
  const rows = await watch(stage, 'one', 'mains/watch', signal)
  const delays: number[] = []
  for (let timeS = Math.floor(Date.now() / 1000) - 5 * TRIALS; delays.length < TRIALS; timeS += 5) {
    await push(site, timeS, timeS + 4.8)
    await eventually('the signal is locked', () => rows.at(-1)?.locked)
    delays.push(await lossDelay(rows, () => push(site, timeS + 4.8, timeS + 5, 0)))
  }
  await stage.did('one', ['signal', 'rm', 'mains'])
  return {
    name: 'from the sample that ends a lock to the event, slowest',
    value: Math.max(...delays),
    unit: 'ms',
    target: '≤ 100',
  }
}

/** Two sites lock on readings of the past. One of them then turns by 180°. */
async function afterSlot(stage: Stage, signal: AbortSignal): Promise<Figure> {
  const delays: number[] = []
  const nowS = Math.floor(Date.now() / 1000)
  for (let trial = 0; trial < TRIALS / 2; trial++) {
    const line = `wave${trial} --push --rhythm 50Hz --rate 200 --times utc`
    const [own, other] = [await add(stage, 'one', line), await add(stage, 'two', line)]
    const rows = await watch(stage, 'one', `wave${trial}/watch`, signal)
    await push(other, nowS - 56, nowS - 28)
    // A message holds only so many slots.
    await delay(1200)
    await Promise.all([push(other, nowS - 28, nowS), push(own, nowS - 56, nowS - 5)])
    await eventually('the sites are locked', () => rows.at(-1)?.locked)
    delays.push(await lossDelay(rows, () => push(own, nowS - 5, nowS - 1, -9)))
  }
  return {
    name: 'from the slot that ends a lock to the event, slowest',
    value: Math.max(...delays),
    unit: 'ms',
    target: '≤ 100',
  }
}

/** The liars are real nodes of this process, whose oscillators are made to publish something else. */
function makeLiars(): () => void {
  const { step } = Oscillator.prototype
  Oscillator.prototype.step = function (timeS, heard) {
    step.call(this, timeS, heard)
    const lie = LIARS[(heard.self as { name?: string } | undefined)?.name ?? '']
    if (lie !== undefined) this.motion = { timeS, ...lie(this.motion!.turns) }
  }
  return () => void (Oscillator.prototype.step = step)
}

async function amongLiars(stage: Stage): Promise<Figure[]> {
  const names = [...HONEST, ...Object.keys(LIARS)]
  for (const name of names.slice(2)) await join(stage, name).then(() => stage.run(name))
  const [random, restore] = [mulberry32(SEED), makeLiars()]
  const shown = (name: string) => document<SignalComparison>(stage.path(name), 'signals/pulse')
  try {
    // The first question loads the feature, which is not part of the measurement.
    for (const name of names) await shown(name)
    await Promise.all(
      names.map((name) => add(stage, name, `pulse --oscillator --rhythm 1s --start-phase ${360 * random()}`)),
    )
    const began = performance.now()
    let [spread, metAt] = [NaN, Infinity]
    for (let cycle = 1; cycle <= CYCLES; cycle++) {
      await delay(Math.max(0, began + 1000 * cycle - performance.now()))
      const seen = await Promise.all(HONEST.map(shown))
      const phases = seen.map((one) => one!.oscillators!.nextBeat!.time / 1000)
      spread = 360 * Math.max(...phases.flatMap((a) => phases.map((b) => Math.abs(wrapped(a - b)))))
      const hasMet = spread <= 1 && seen.every((one) => one!.sites.length === names.length)
      metAt = hasMet ? Math.min(metAt, Math.ceil((performance.now() - began) / 1000)) : Infinity
    }
    const name = 'ten oscillators from random phases, three of which lie'
    return [
      { name: `${name}: within 1° after`, value: Math.min(metAt, CYCLES + 1), unit: 'cycles', target: `≤ ${CYCLES}` },
      { name: `${name}: apart after ${CYCLES} cycles`, value: spread, unit: '°', target: '≤ 1' },
    ]
  } finally {
    restore()
  }
}
