import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { constants, setPriority } from 'node:os'
import { dirname, extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { killFirst } from '../../../base/host/memory.ts'
import type { Answer, Ending, FromRunner, ToRunner } from './frames.ts'

export interface WorkerOptions<Message> {
  /** The worker's main file, from `beside`. It talks to the node through `link`. */
  script: URL
  data?: unknown
  /** Bounds the worker's JavaScript heap, but not the memory of WebAssembly instances. */
  heapMb?: number
  /** The runner ends the worker if the whole process grows beyond this size, which includes buffers. */
  maxProcessBytes?: number
  /** The runner ends the worker if a task overruns the limit that it has given to `link.watch`. */
  isWatched?: boolean
  onMessage(message: Message): void
  /** Answers `link.ask`. */
  answer?(question: never): unknown
  /** Called at most once, and not after `end` or `Runner.stop`. */
  onEnd(ending: Ending): void
}

export interface RunnerWorker {
  send(message: unknown): void
  /** Terminates the thread, even in an endless loop. */
  end(): void
}

/**
 * Locates a module beside another one, which ends in `.ts` in a checkout and in `.js` in the installed package.
 * `bootstrap/build/bundle.js` replaces the calls of this function, so the name must be a literal.
 */
export const beside = (moduleUrl: string, name: string): URL => new URL(`${name}${extname(moduleUrl)}`, moduleUrl)

/** Programs live in WebAssembly memory, so a large young generation would only hold garbage. */
const HEAP_FLAGS = ['--expose-gc', '--max-semi-space-size=2']

/** The runner may read the program's code and its libraries, but no data directory, and may write nothing. */
export function permissions(): string[] {
  const root = fileURLToPath(new URL('../../../..', import.meta.url))
  const libraries = dirname(dirname(createRequire(import.meta.url).resolve('quickjs-wasi/package.json')))
  const code = ['node', 'protocols', 'consensus', 'package.json', '../package.json'].map((name) => join(root, name))
  return ['--permission', '--allow-worker', ...[...code, libraries].map((path) => `--allow-fs-read=${path}`)]
}

/** A child process that runs worker threads. It starts on first use, and again after a crash. */
export class Runner {
  readonly #workers = new Map<number, WorkerOptions<never>>()
  #child: ChildProcess | undefined
  #lastId = 0
  readonly #priority: 'low' | 'normal'

  /** @param priority - a low one suits work that nobody waits for, because a busy machine gives it almost no time */
  constructor(priority: 'low' | 'normal') {
    this.#priority = priority
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** The memory that the process shares with no other, or 0 where the system does not tell. */
  get privateBytes(): number {
    try {
      return 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${this.pid}/status`, 'latin1'))?.[1] ?? 0)
    } catch {
      return 0
    }
  }

  open<Message>(options: WorkerOptions<Message>): RunnerWorker {
    const id = ++this.#lastId
    this.#child ??= this.#start()
    this.#workers.set(id, options)
    const { script, data, heapMb = 256, isWatched = false, maxProcessBytes = Infinity } = options
    this.#tell({ type: 'open', id, script: script.href, data, heapMb, isWatched, maxProcessBytes })
    return {
      send: (message) => this.#tell({ type: 'message', id, message }),
      end: () => {
        this.#tell({ type: 'end', id })
        this.#workers.delete(id)
      },
    }
  }

  /** Ends the process. A later `open` starts another. */
  async stop(): Promise<void> {
    const child = this.#child
    this.#child = undefined
    this.#workers.clear()
    if (child?.kill('SIGKILL')) await once(child, 'exit')
  }

  #tell(frame: ToRunner): void {
    // An event reports a process that is gone. One that found no free file descriptor even lacks `send`.
    if (this.#workers.has(frame.id)) this.#child?.send?.(frame, () => {})
  }

  #start(): ChildProcess {
    const child = fork(fileURLToPath(beside(import.meta.url, 'runner-main')), [], {
      execArgv: [...permissions(), '--no-warnings', ...HEAP_FLAGS],
      env: {},
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    killFirst(child.pid)
    let lastWords = ''
    child.stderr?.on('data', (chunk: Buffer) => (lastWords = (lastWords + chunk.toString()).slice(-2000)))
    child.on('message', (frame: FromRunner) => this.#receive(frame))
    child.on('error', (error) => this.#lose(child, `the runner process failed: ${error.message}`))
    child.on('exit', (code, signal) => {
      const detail = /^.*error.*$/im.exec(lastWords)?.[0].slice(0, 200)
      this.#lose(child, `the runner process ended with ${signal ?? `exit code ${code}`}${detail ? `: ${detail}` : ''}`)
    })
    try {
      if (this.#priority === 'low' && child.pid !== undefined)
        setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL)
    } catch {
      // Some containers forbid this. The runner then competes with the node on equal terms.
    }
    return child
  }

  #lose(child: ChildProcess, message: string): void {
    if (this.#child !== child) return
    this.#child = undefined
    const lost = [...this.#workers.values()]
    this.#workers.clear()
    for (const worker of lost) worker.onEnd({ cause: 'runner', message })
  }

  #receive(frame: FromRunner): void {
    const worker = this.#workers.get(frame.id)
    if (worker === undefined) return
    if (frame.type === 'message') return worker.onMessage(frame.message as never)
    if (frame.type === 'ended') {
      this.#workers.delete(frame.id)
      return worker.onEnd(frame.ending)
    }
    void Promise.resolve()
      .then(() => worker.answer!(frame.question as never))
      .then(
        (value): Answer => ({ value }),
        (error: Error): Answer => ({ error: error.message }),
      )
      .then((answer) => this.#tell({ type: 'answer', id: frame.id, answer }))
  }
}
