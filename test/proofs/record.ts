// Prints the traces of one model's runs as JSON. It is a process of its own, because a mutant changes loaded modules.
import { registerHooks } from 'node:module'
import { pathToFileURL } from 'node:url'
import type { Event, Mutant, Run } from './types.ts'

const { name, seeds, mutant } = JSON.parse(process.argv[2]!) as { name: string; seeds: number; mutant?: Mutant }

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

const { Dice } = await import('../simulation/dice.ts')
const { default: run } = (await import(`./runs/${name}.ts`)) as { default: Run }
const traces: Event[][] = []
for (let seed = 1; seed <= seeds; seed++) {
  const events: Event[] = []
  await run(new Dice(seed), (step, args = [], view) => void events.push({ step, args, view }))
  traces.push(events)
}
console.log(JSON.stringify(traces))
