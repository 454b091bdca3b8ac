import { fork } from 'node:child_process'
import { once } from 'node:events'

const SEEDS_PER_JOB = 3_000_000

/** Repeats this process's command line in several processes, each with its own seeds. */
export async function searchInParallel(seed: number, jobs: number): Promise<void> {
  const codes = await Promise.all(
    Array.from({ length: jobs }, async (_, job) => {
      const own = ['--jobs', '1', '--seed', String((seed + job * SEEDS_PER_JOB) % 2 ** 32)]
      const [code] = await once(fork(process.argv[1]!, [...process.argv.slice(2), ...own]), 'exit')
      return code ?? 1
    }),
  )
  process.exitCode = Math.max(...codes)
}
