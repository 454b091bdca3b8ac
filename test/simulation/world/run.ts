/** Plays a seed or a story in a process of its own. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Plan, Played } from './play.ts'
import { buildNamedProgram, drawProgram } from './programs.ts'

/** Virtual time stands still in an endless loop, so only a real limit ends one. */
const HUNG_MS_PER_STEP = 60_000

export interface Job extends Plan {
  isVerbose?: boolean
  keepsFiles?: boolean
}

export interface Outcome extends Played {
  digest: string
  virtualS: number
  cpuS: number
}

/** @throws {RangeError} for a job that cannot be played; any other error is one of the simulator */
export async function runWorld(job: Job, interruption?: AbortSignal): Promise<Outcome> {
  const program = job.program ?? (Array.isArray(job.steps) ? undefined : drawProgram(job.seed))
  const script = await buildNamedProgram(program)
  const args = ['--no-warnings', '--min-semi-space-size=32', join(import.meta.dirname, 'worker.ts')]
  const env = { NODE_COMPILE_CACHE: join(script, '../modules'), ...process.env }
  const timeout = Math.min(2 ** 31 - 1, HUNG_MS_PER_STEP * (10 + (job.steps.length ?? job.steps)))
  const child = spawn(process.execPath, args, {
    env,
    timeout,
    signal: interruption,
    killSignal: 'SIGKILL',
    stdio: ['pipe', 'inherit', 'inherit', 'pipe'],
  })
  child.stdin.end(JSON.stringify({ ...job, program, script }))
  const [written, [code, signal]] = await Promise.all([text(child.stdio[3]), once(child, 'exit')])
  const outcome = written === '' ? { error: `its process ended with ${code ?? signal}` } : JSON.parse(written)
  if (outcome.isUsage) throw new RangeError(outcome.error)
  if (outcome.error) throw new Error(`The simulator failed in seed ${job.seed}: ${outcome.error}`)
  return outcome
}
