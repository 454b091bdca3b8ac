// Runs the real code of one model, and gives each trace to Spin. It is a process of its own, because a mutant changes loaded modules.
import { spawnSync } from 'node:child_process'
import { registerHooks } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MAX_ARGS } from './promela.ts'
import type { Event, Job, Outcome, Run } from './types.ts'

const { name, seeds, mutant, cwd, steps } = JSON.parse(process.argv[2]!) as Job

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context)
    if (mutant === undefined || url !== pathToFileURL(mutant.file).href) return loaded
    return { ...loaded, source: String(loaded.source).replace(mutant.from, () => mutant.to) }
  },
})

// A trace must depend only on its seed, so the real code's time limits never run out, however slow the machine is.
const { setTimeout: realTimeout } = globalThis
Object.assign(globalThis, { setTimeout: () => realTimeout(() => {}, 0) })
AbortSignal.timeout = () => new AbortController().signal

/** @returns the first event that the model cannot explain, with the events before it */
function firstRejected(events: readonly Event[], seed: number): Outcome['rejected'] {
  if (events.length === 0) throw new Error(`the run with seed ${seed} recorded no event`)
  const rows = events.map(({ step, args, view = -1 }) => [
    steps.indexOf(step),
    view,
    ...Array.from({ length: MAX_ARGS }, (_, index) => args[index] ?? 0),
  ])
  const options = { cwd, input: rows.flat().join(' '), encoding: 'utf8' } as const
  const { stdout, stderr, status } = spawnSync(join(cwd, 'pan'), ['-n', '-E', '-w10', '-m100000'], options)
  if (status !== 0) throw new Error(`the verifier failed: ${stderr}${stdout}`)
  const explained = Math.max(0, ...[...stdout.matchAll(/^explained (\d+)/gm)].map(([, count]) => Number(count)))
  if (explained === events.length) return undefined
  const texts = events.slice(0, explained + 1).map(({ step, args, view }) => `${step}(${args.join()})=${view ?? ''}`)
  return { where: `seed ${seed}, event ${explained + 1}, ${texts.at(-1)}`, before: texts.slice(-40, -1).join(' ') }
}

const { Dice } = await import('../simulation/dice.ts')
const { default: run } = (await import(`./runs/${name}.ts`)) as { default: Run }
const all: Event[] = []
let rejected: Outcome['rejected']
for (let seed = 1; seed <= seeds && rejected === undefined; seed++) {
  const events: Event[] = []
  // A mutant may break its run, but it counts as found only if the model rejects an event before that.
  await run(new Dice(seed), (step, args = [], view) => void events.push({ step, args, view })).catch((error) => {
    if (mutant === undefined) throw error
  })
  rejected = firstRejected(events, seed)
  all.push(...events)
}
const outcome: Outcome = { rejected, events: all.length, taken: [...new Set(all.map(({ step }) => step))] }
console.log(JSON.stringify(outcome))
