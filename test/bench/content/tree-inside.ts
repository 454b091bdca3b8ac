import { execFile } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { answer } from '../loopback-only.ts'
import { writeTree } from './library-tree.ts'
import { PAIRS, type Pair } from './pairs.ts'

export interface TreeTimes {
  bytes: number
  /** The rounds of each side. */
  seconds: Record<string, Record<'add' | 'pin' | 'get', number>[]>
}

const run = promisify(execFile)

const [root = '', rounds, files, ...names] = process.argv.slice(2)
// What the cell leaves goes with this directory.
process.env['TMPDIR'] = root
await answer<TreeTimes>(async () => {
  const pairs = new Map<string, Pair>()
  for (const name of names) pairs.set(name, await PAIRS[name]!(root))
  const times: TreeTimes = { bytes: 0, seconds: {} }
  const [tree, copy] = [join(root, 'tree'), join(root, 'copy')]
  for (let round = 0; round < Number(rounds); round++) {
    times.bytes = writeTree(tree, Number(files), round)
    let expected: string | undefined
    // Kairos goes last in the first round, so that its background work cannot slow a peer in a run of one round.
    for (const name of round % 2 === 0 ? names.toReversed() : names) {
      const pair = pairs.get(name)!
      const [add, cid] = await time(() => pair.add(tree))
      if (cid !== (expected ??= cid)) throw new Error(`${name} made ${cid}, and another side made ${expected}`)
      const [pin] = await time(() => pair.pin(cid))
      const [get] = await time(() => pair.get(cid, copy))
      await run('diff', ['-rq', tree, copy])
      await rm(copy, { recursive: true })
      ;(times.seconds[name] ??= []).push({ add, pin, get })
    }
  }
  return times
})

async function time<T>(work: () => Promise<T>): Promise<[seconds: number, result: T]> {
  // No step pays for what an earlier one has left unwritten.
  await run('sync', ['-f', root])
  const began = performance.now()
  const result = await work()
  return [(performance.now() - began) / 1000, result]
}
