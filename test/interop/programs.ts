import { spawn, spawnSync, type SpawnOptions } from 'node:child_process'
import { once } from 'node:events'
import { eventually } from '../helpers/processes.ts'

/** @throws if the program cannot be run */
export function requireProgram(name: string, remedy: string, options: SpawnOptions = {}): void {
  if (spawnSync(name, ['--version'], options).status !== 0)
    throw new Error(`${name} cannot be run from the PATH; ${remedy}`)
}

/** Starts another project's server. A wait that fails shows the end of the server's log. */
export function startServer(name: string, args: string[], options: SpawnOptions = {}) {
  const child = spawn(name, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
  const exited = once(child, 'exit')
  let log = ''
  for (const output of [child.stdout, child.stderr]) output.on('data', (chunk) => (log = (log + chunk).slice(-4000)))
  const until: typeof eventually = (what, look, timeoutMs) =>
    eventually(
      what,
      () => {
        if (child.exitCode !== null) throw new Error(`${name} ended with ${child.exitCode}`)
        return look()
      },
      timeoutMs,
    ).catch((error) => Promise.reject(new Error(`${error.message}\n${log}`)))
  return { until, stop: async (signal: NodeJS.Signals) => void (child.kill(signal), await exited) }
}
