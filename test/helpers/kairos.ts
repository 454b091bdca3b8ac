import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export const ROOT = join(import.meta.dirname, '../..')
/** A run with `--alone` starts the program from its sources, because the bundle has every extra. */
const IS_ALONE = process.env['TEST_EXTRAS'] !== undefined
export const BIN = join(ROOT, IS_ALONE ? 'test/tools/bin-alone.ts' : 'node/bin.js')

/** Keeps the records of `add` and `get` out of the home of whoever runs the tests. */
export const TEST_STATE = { XDG_STATE_HOME: join(tmpdir(), 'kairos-test-state') }

export interface RunOptions {
  cwd?: string
  env?: NodeJS.ProcessEnv
  input?: string
  /** The program, where it is not that of this checkout. */
  bin?: string
  /** To tell it by its end that this process has gone. */
  channel?: 'ipc'
  /** How long a `Stage` lets a command run in the test's own process. */
  timeoutMs?: number
}

export interface Ended {
  code: number | null
  stdout: string
  stderr: string
}

/** Variables of whoever runs the tests must not reach the program. */
export function cleanEnv(env: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  const own = Object.entries(process.env).filter(([name]) => !/^(KAIROS_|XDG_|NODE_OPTIONS$)/.test(name))
  return { ...Object.fromEntries(own), ...TEST_STATE, ...env }
}

/** Starts the command line as a person would. */
export function startKairos(args: string[], options: RunOptions = {}): ChildProcessWithoutNullStreams {
  const { cwd, env, bin = BIN, channel } = options
  const stdio = ['pipe', 'pipe', 'pipe', ...(channel === undefined ? [] : [channel])] as ['pipe', 'pipe', 'pipe']
  return spawn(process.execPath, [bin, ...args], { ...(cwd === undefined ? {} : { cwd }), env: cleanEnv(env), stdio })
}

export async function kairos(args: string[], options: RunOptions = {}): Promise<Ended> {
  const child = startKairos(args, options)
  child.stdin.end(options.input)
  return ended(child)
}

export async function ended(child: ChildProcessWithoutNullStreams): Promise<Ended> {
  let stdout = ''
  let stderr = ''
  child.stdout.on('data', (chunk) => (stdout += String(chunk)))
  child.stderr.on('data', (chunk) => (stderr += String(chunk)))
  const [code] = (await once(child, 'close')) as [number | null]
  return { code, stdout, stderr }
}
