import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inTurns } from '../figure.ts'
import { Iroh } from './iroh.ts'
import { PAIRS, type Pair as TreePair } from './pairs.ts'
import { answer } from '../loopback-only.ts'

type Pair = Pick<TreePair, 'add' | 'pin'> & Partial<TreePair>
export type Seconds = Partial<Record<keyof Pair, number>>

/** To be run on loopback only, with the names of those that are measured. Answers with the seconds of each round. */
const SIDES: Record<string, (root: string) => Promise<Pair>> = { ...PAIRS, iroh: twoIrohs }

const [root = '', rounds, fileMib, ...names] = process.argv.slice(2)
// What the cell leaves goes with this directory.
process.env['TMPDIR'] = root
await answer(async () => {
  const sides: Record<string, () => Promise<Seconds>> = {}
  for (const name of names) sides[name] = secondsOf.bind(undefined, await SIDES[name]!(root))
  return inTurns(Number(rounds), sides)
})

async function secondsOf({ add, pin, cat, get }: Pair): Promise<Seconds> {
  const [path, copy] = [join(root, 'file'), join(root, 'copy')]
  function* pieces() {
    for (let at = 0; at < Number(fileMib); at++) yield randomBytes(2 ** 20)
  }
  await writeFile(path, pieces())
  const seconds: Seconds = {}
  async function timed<T>(step: keyof Pair, work: () => Promise<T>): Promise<T> {
    // No step pays for what another has left unwritten.
    execFileSync('sync', ['-f', root])
    const began = performance.now()
    return work().finally(() => (seconds[step] = (performance.now() - began) / 1000))
  }
  const id = await timed('add', () => add(path))
  await timed('pin', () => pin(id))
  if (cat === undefined || get === undefined) return { pin: seconds.pin }
  await timed('cat', () => cat(id))
  await timed('get', () => get(id, copy))
  execFileSync('cmp', [path, copy])
  await rm(copy)
  return seconds
}

async function twoIrohs(): Promise<Pair> {
  const [one, two] = [await Iroh.start(join(root, 'iroh-one')), await Iroh.start(join(root, 'iroh-two'))]
  return { add: (path) => one.add(path), pin: (hash) => two.download(hash, one) }
}
