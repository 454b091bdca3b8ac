import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inTurns } from '../figure.ts'
import { Iroh } from './iroh.ts'
import { PAIRS, TRIOS, type Pair as TreePair } from './pairs.ts'
import { answer } from '../loopback-only.ts'

type Pair = Pick<TreePair, 'add' | 'pin'> & Partial<TreePair>
export type Seconds = Partial<Record<keyof Pair | 'three', number>>

/** To be run on loopback only, with the names of those that are measured. Answers with the seconds of each round. */
const SIDES: Record<string, (root: string) => Promise<Pair>> = { ...PAIRS, iroh: twoIrohs }

const [root = '', rounds, fileMib, ...names] = process.argv.slice(2)
// What the cell leaves goes with this directory.
process.env['TMPDIR'] = root
await answer(async () => {
  const sides: Record<string, () => Promise<Seconds>> = {}
  for (const name of names) sides[name] = secondsOf.bind(undefined, await SIDES[name]!(root))
  const seconds = await inTurns(Number(rounds), sides)
  const trios: Record<string, () => Promise<Seconds>> = {}
  for (const name of names.filter((one) => one in TRIOS)) {
    const add = await TRIOS[name]!(root)
    trios[name] = async () => {
      const [path, times] = [await writeNewFile(), {}]
      return timed(times, 'three', () => add(path)).then(() => times)
    }
  }
  for (const [name, times] of Object.entries(await inTurns(Number(rounds), trios)))
    for (const [round, time] of times.entries()) Object.assign(seconds[name]![round]!, time)
  return seconds
})

async function writeNewFile(): Promise<string> {
  function* pieces() {
    for (let at = 0; at < Number(fileMib); at++) yield randomBytes(2 ** 20)
  }
  await writeFile(join(root, 'file'), pieces())
  return join(root, 'file')
}

async function timed<T>(seconds: Seconds, step: keyof Seconds, work: () => Promise<T>): Promise<T> {
  // No step pays for what another has left unwritten.
  execFileSync('sync', ['-f', root])
  const began = performance.now()
  return work().finally(() => (seconds[step] = (performance.now() - began) / 1000))
}

async function secondsOf({ add, pin, cat, get }: Pair): Promise<Seconds> {
  const [path, copy, seconds] = [await writeNewFile(), join(root, 'copy'), {} as Seconds]
  const id = await timed(seconds, 'add', () => add(path))
  await timed(seconds, 'pin', () => pin(id))
  if (cat === undefined || get === undefined) return { pin: seconds.pin }
  await timed(seconds, 'cat', () => cat(id))
  await timed(seconds, 'get', () => get(id, copy))
  execFileSync('cmp', [path, copy])
  await rm(copy)
  return seconds
}

async function twoIrohs(): Promise<Pair> {
  const [one, two] = [await Iroh.start(join(root, 'iroh-one')), await Iroh.start(join(root, 'iroh-two'))]
  return { add: (path) => one.add(path), pin: (hash) => two.download(hash, one) }
}
