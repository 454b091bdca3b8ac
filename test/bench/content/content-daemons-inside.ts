import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inTurns } from '../figure.ts'
import { Iroh } from './iroh.ts'
import { PAIRS, type Pair as TreePair } from './pairs.ts'
import { answer } from '../loopback-only.ts'

type Pair = Omit<TreePair, 'get'>

/** To be run on loopback only, with the names of those that are measured. Answers with the seconds of each round. */
const SIDES: Record<string, (root: string) => Promise<Pair>> = { ...PAIRS, iroh: twoIrohs }

const [root = '', rounds, fileMib, ...names] = process.argv.slice(2)
// What the cell leaves goes with this directory.
process.env['TMPDIR'] = root
await answer(async () => {
  const sides: Record<string, () => Promise<number>> = {}
  for (const name of names) sides[name] = secondsOf.bind(undefined, await SIDES[name]!(root))
  return inTurns(Number(rounds), sides)
})

async function secondsOf(pair: Pair): Promise<number> {
  const path = join(root, 'file')
  await writeFile(path, randomBytes(Number(fileMib) * 2 ** 20), { flush: true })
  const id = await pair.add(path)
  // No side pays for what another has left unwritten.
  execFileSync('sync', ['-f', root])
  const began = performance.now()
  await pair.pin(id)
  return (performance.now() - began) / 1000
}

async function twoIrohs(): Promise<Pair> {
  const [one, two] = [await Iroh.start(join(root, 'iroh-one')), await Iroh.start(join(root, 'iroh-two'))]
  return { add: (path) => one.add(path), pin: (hash) => two.download(hash, one) }
}
