import type { ChildProcess } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { temporaryParent } from '../../node/base/storage/temporary.ts'
import { kairosHere, runHere, told, type NodeHere } from './here.ts'
import { ended, startKairos, TEST_STATE, type Ended, type RunOptions } from './kairos.ts'

const POLL_MS = 100
/** To ask a node costs it processor time that it may need for what is waited for: so many times as long is nothing asked. */
const POLL_REST = 10
const LONGEST_POLL_MS = 1_000
/** A start takes seconds of the processor, and a minute or more where forty processes share two cores. */
export const LONGEST_START_MS = 180_000
/** Only says that something hangs: a machine that does much else may take long for what is quick by itself. */
const LONGEST_WAIT_MS = 120_000
const LONGEST_COMMAND_MS = 120_000
/** The options for a command that may work for many minutes, such as a download or a training. */
export const LONG_WORK = { timeoutMs: 1_800_000 }

/** A node in a process of its own. */
export interface RunningProcess {
  child: ChildProcess
  /** Settles when the process has ended, with all that it printed. */
  end: Promise<Ended>
  stop(signal?: NodeJS.Signals): Promise<Ended>
  /** As `eventually`, but gives up when the process has ended. */
  until: typeof eventually
}

/**
 * A directory and the nodes of one test. Commands and nodes run in the test's own process, where they cost a tenth of
 * the time; those that are to be killed, or are tried as a person starts them, run apart. `close` ends what still runs
 * and removes the directory.
 */
export class Stage {
  /** The nodes that run another program than the others, with all their commands. */
  readonly programs = new Map<string, Pick<RunOptions, 'node' | 'bin'>>()
  readonly #root: string
  readonly #bin: string | undefined
  readonly #children = new Set<ChildProcess>()
  readonly #nodes = new Map<NodeHere, string>()
  /** What ran, in this order, for its log. */
  readonly #runs: { name: string; end: Promise<Ended> }[] = []
  #kept: Record<string, string> | undefined

  private constructor(root: string, bin: string | undefined) {
    this.#root = root
    this.#bin = bin
  }

  /** @param bin - the default program for commands and for nodes that run apart */
  static async open(bin?: string): Promise<Stage> {
    return new Stage(await mkdtemp(join(temporaryParent(), 'k-')), bin)
  }

  path(...names: string[]): string {
    return join(this.#root, ...names)
  }

  /** One command on the directory of one node; in a process of its own where it is another program than this checkout's. */
  kairos(node: string, args: string[], given: RunOptions = {}): Promise<Ended> {
    const options = { ...given, ...this.programs.get(node) }
    const line = ['--path', this.path(node), ...args]
    const { bin, timeoutMs = LONGEST_COMMAND_MS } = { bin: this.#bin, ...options }
    if (bin === undefined)
      return kairosHere(line, { ...options, env: { ...TEST_STATE, ...options.env } }, AbortSignal.timeout(timeoutMs))
    const child = startKairos(line, { ...options, bin })
    child.stdin.end(options.input)
    return this.watch(child).end
  }

  /** As `kairos`, for a command that must succeed; @returns its stdout */
  async did(node: string, args: string[], options: RunOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.kairos(node, args, options)
    if (code !== 0) throw new Error(`kairos ${args.join(' ')} on ${node}: exit ${code}\n${stderr}`)
    return stdout
  }

  async json<T>(node: string, args: string[], options: RunOptions = {}): Promise<T> {
    return JSON.parse(await this.did(node, [...args, '--json'], options)) as T
  }

  /** Runs a node until it is stopped. */
  async run(node: string, env: NodeJS.ProcessEnv = {}): Promise<NodeHere> {
    const running = await runHere(this.path(node), env)
    this.#nodes.set(running, node)
    this.#runs.push({ name: node, end: running.end })
    return running
  }

  /** Stops the nodes that run in the test's own process, except these. */
  async stopAllBut(names: string[]): Promise<void> {
    await Promise.all([...this.#nodes].map(([node, name]) => (names.includes(name) ? undefined : node.stop())))
  }

  /** Of a node that must not start: what `kairos run` says then. */
  async refusal(node: string, flags: { json?: true } = {}, env: NodeJS.ProcessEnv = {}): Promise<Ended> {
    const error = await this.run(node, env).then(
      () => undefined,
      (refused: unknown) => refused,
    )
    if (error === undefined) throw new Error(`${node} started`)
    return told(error, flags)
  }

  /** Runs a node in a process of its own, and waits until it says that it is ready. */
  async runApart(node: string, args: string[] = [], given: RunOptions & { keepStdin?: true } = {}) {
    const options = { ...given, ...this.programs.get(node) }
    const { bin = this.#bin } = options
    const child = startKairos(['--path', this.path(node), 'run', ...args], { ...options, bin })
    const process = this.watch(child, node)
    if (options.keepStdin !== true) child.stdin.end(options.input)
    const isReady = new Promise<'ready'>((resolve) => {
      child.stderr.on('data', (chunk) => String(chunk).includes('ready: ') && resolve('ready'))
    })
    const late = delay(LONGEST_START_MS, 'late' as const, { ref: false })
    const first = await Promise.race([isReady, process.end, late])
    if (first === 'ready') return { ...process, stdin: child.stdin }
    throw new Error(`${node} did not start: ${first === 'late' ? 'too slow' : first.stderr}`)
  }

  /** @param name - of its log */
  watch(child: ReturnType<typeof startKairos>, name = 'process'): RunningProcess {
    const end = ended(child)
    this.#children.add(child)
    this.#runs.push({ name, end })
    const stop = (signal: NodeJS.Signals = 'SIGTERM') => {
      child.kill(signal)
      return end
    }
    const until: typeof eventually = (what, look, timeoutMs) => {
      const lost = end.then(({ code, stderr }) => Promise.reject(new Error(`${what}: ended with ${code}\n${stderr}`)))
      return Promise.race([eventually(what, look, timeoutMs), lost])
    }
    return { child, end, stop, until }
  }

  /** After each test: when it has failed, `close` leaves the directories there, with these files and all logs. */
  tested(test: Mocha.Test | undefined, files: Record<string, string> = {}): void {
    if (test !== undefined && !test.isPassed() && !test.isPending()) this.#kept = { ...this.#kept, ...files }
  }

  /** For what is no test of its own, such as the start: when it fails, `close` leaves the same as after a failed test. */
  async keeping<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      this.#kept ??= {}
      throw error
    }
  }

  async close(): Promise<void> {
    await Promise.all([...[...this.#nodes.keys()].map((node) => node.stop()), ...[...this.#children].map(kill)])
    if (this.#kept !== undefined) {
      const logs = this.#runs.map(async ({ name, end }, at) => [`${at + 1}-${name}.log`, (await end).stderr] as const)
      const files = [...Object.entries(this.#kept), ...(await Promise.all(logs))]
      for (const [name, text] of files) await writeFile(this.path(name), text)
      return console.error(`      what the failed test left: ${this.#root}`)
    }
    // Nodes of a killed launcher may still be at their last write.
    await rm(this.#root, { recursive: true, force: true, maxRetries: 10, retryDelay: POLL_MS })
  }
}

/** Ends a process and, when it was started as the leader of a group, all that came of it. */
async function kill(child: ChildProcess): Promise<void> {
  const isOver = child.exitCode !== null || child.signalCode !== null
  const gone = isOver ? undefined : new Promise((resolve) => child.once('exit', resolve))
  try {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
  } catch {
    // No group, or an empty one.
  }
  child.kill('SIGKILL')
  await gone
}

/** Polls until `look` gives something other than undefined and false; fails saying what it waited for. */
export async function eventually<T>(
  what: string,
  look: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = LONGEST_WAIT_MS,
): Promise<T> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const asked = performance.now()
    const seen = await look()
    if (seen !== undefined && seen !== false) return seen
    if (performance.now() > deadline) throw new Error(`not within ${timeoutMs} ms: ${what}`)
    const restMs = POLL_REST * (performance.now() - asked)
    await delay(Math.min(Math.max(POLL_MS, restMs), LONGEST_POLL_MS))
  }
}

/** A document of the node that runs on `path`; undefined while it cannot be asked. */
export async function document<T>(path: string, route: string): Promise<T | undefined> {
  try {
    const url = (await readFile(join(path, 'api'), 'utf8')).trim()
    const token = (await readFile(join(path, 'api.token'), 'utf8')).trim()
    const response = await fetch(`${url}/api/v1/${route}`, { headers: { authorization: `Bearer ${token}` } })
    return response.ok ? ((await response.json()) as T) : undefined
  } catch {
    return undefined
  }
}

/** The pid in a node's lock file. */
export async function pidOf(path: string): Promise<number | undefined> {
  const text = await readFile(join(path, 'lock'), 'utf8').catch(() => '')
  return /^\d+/.test(text) ? Number.parseInt(text, 10) : undefined
}

/** A process that has ended but was not collected yet (a zombie) does not run. */
export async function isRunning(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${pid}/stat`, 'latin1').catch(() => '')
  return stat !== '' && stat.slice(stat.lastIndexOf(')') + 2, stat.lastIndexOf(')') + 3) !== 'Z'
}
