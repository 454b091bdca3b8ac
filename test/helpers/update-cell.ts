import type { ChildProcess } from 'node:child_process'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { UpdateDocument } from '../../node/extras/ops/update/routes.ts'
import { CellApi, type Access } from './cell/cell-api.ts'
import { RealCell } from './cell/cell.ts'
import { startKairos } from './kairos.ts'
import { eventually, LONGEST_START_MS, type Stage } from './processes.ts'

const WRITE_TIMEOUT_MS = 2000

export interface UpdateCellOptions {
  /** The installed program, where it is not that of this checkout. */
  bin?: string
  /** Further options of the founder's `kairos init`. */
  founding?: string[]
  /** A cell of two lacks `b`. */
  size?: 2 | 3
}

/** A cell whose nodes restart by themselves. Like a service manager, it starts every `kairos run` again that has ended. */
export class UpdateCell extends CellApi {
  readonly stage: Stage
  /** How often each node's `kairos run` was started. */
  readonly starts: Record<string, number> = {}
  readonly #grown: RealCell
  readonly #env: NodeJS.ProcessEnv
  readonly #options: UpdateCellOptions
  readonly #children = new Map<string, ChildProcess>()
  #isClosed = false

  private constructor(grown: RealCell, env: NodeJS.ProcessEnv, options: UpdateCellOptions) {
    super()
    this.#options = options
    this.#grown = grown
    this.stage = grown.stage
    this.#env = { KAIROS_UPDATE_METHOD: 'launcher', ...env }
  }

  /** The members are `a`, `b` and `c`. The last one is the founder, whose turn takes longest because it hands its vote over. */
  static async open(env: NodeJS.ProcessEnv = {}, options: UpdateCellOptions = {}): Promise<UpdateCell> {
    const { bin, founding = [], size = 3 } = options
    const grown = await RealCell.open({ bin, apart: bin !== undefined })
    const cell = new UpdateCell(grown, env, options)
    try {
      await grown.found('c', {}, ...founding)
      for (const name of ['a', 'b'].slice(0, size - 1)) await grown.join(name, 'c')
      await grown.voters(size)
      await grown.acquainted()
      await Promise.all(grown.names.map((name) => grown.end(name)))
      for (const name of cell.names) cell.#start(name)
      await cell.stage.keeping(() => cell.whole())
      return cell
    } catch (error) {
      await cell.close()
      throw error
    }
  }

  override get names(): string[] {
    return this.#grown.names.toSorted()
  }

  /** A node writes this file last when it starts, and removes it first when it stops. */
  override get running(): string[] {
    return this.names.filter((name) => existsSync(this.stage.path(name, 'api')))
  }

  override peerId(name: string): string {
    return this.#grown.peerId(name)
  }

  protected override access(name: string): Access | undefined {
    const read = (file: string): string => readFileSync(this.stage.path(name, file), 'utf8').trim()
    try {
      return { url: read('api'), token: read('api.token') }
    } catch {
      return undefined
    }
  }

  /** Waits until every node is ready. */
  async whole(): Promise<void> {
    for (const name of this.names)
      await eventually(
        `${name} is ready`,
        async () => {
          const answer = await this.call<{ ready: boolean }>(name, 'status')
          return answer.ok && answer.data.ready
        },
        LONGEST_START_MS,
      )
  }

  /** Kills the process of `kairos run`, which is the launcher during a trial, and waits until the node is back. */
  async kill(name: string): Promise<void> {
    const starts = this.starts[name]!
    this.#children.get(name)!.kill('SIGKILL')
    await eventually(`${name} is started again`, () => this.starts[name]! > starts)
    await this.whole()
  }

  /** Kills the process of `kairos run` as soon as it has printed this. */
  killAt(name: string, text: string): void {
    const child = this.#children.get(name)!
    child.stderr!.on('data', (chunk) => String(chunk).includes(text) && child.kill('SIGKILL'))
  }

  /** Waits until a node's `kairos update status` satisfies a condition. */
  untilUpdate(name: string, what: string, isMet: (document: UpdateDocument) => boolean): Promise<UpdateDocument> {
    const look = async () => {
      const answer = await this.call<UpdateDocument>(name, 'update')
      return answer.ok && isMet(answer.data) && answer.data
    }
    return eventually(`${name}: ${what}`, look, 4 * LONGEST_START_MS)
  }

  /** Chooses the root in this directory of keys on every member. */
  async trust(keys: string): Promise<void> {
    for (const name of this.names) await this.stage.did(name, ['update', 'trust', join(keys, 'root.json')])
  }

  /** @returns the CID of a directory */
  async add(directory: string): Promise<string> {
    return (await this.stage.did('a', ['add', '-r', '-Q', directory])).trim()
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#grown.close()
  }

  #start(name: string): void {
    const { bin } = this.#options
    const child = startKairos(['--path', this.stage.path(name), 'run'], {
      bin,
      env: this.#env,
    })
    this.stage.watch(child, name)
    this.#children.set(name, child)
    this.starts[name] = (this.starts[name] ?? 0) + 1
    // The pipes close only when the launcher's child has ended too.
    child.once('close', () => {
      rmSync(this.stage.path(name, 'api'), { force: true })
      if (!this.#isClosed) this.#start(name)
    })
  }
}

/** Writes new keys through every node of a cell. */
export class UpdateWriters {
  readonly acknowledged: string[] = []
  /** The fewest nodes that ran at one time. */
  fewestRunning = Infinity
  /** The longest time in which no write was acknowledged. */
  longestPauseMs = 0
  readonly #loops: Promise<void>[]
  #lastAt = performance.now()
  #isOver = false

  constructor(cell: UpdateCell, pauseMs = 100) {
    this.#loops = cell.names.map((name) => this.#write(cell, name, pauseMs))
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#loops)
  }

  async #write(cell: UpdateCell, name: string, pauseMs: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
      const key = `written/${name}/${count}`
      const { ok } = await cell.call(name, 'kv/put', { body: { key, value: key }, timeoutMs: WRITE_TIMEOUT_MS })
      this.fewestRunning = Math.min(this.fewestRunning, cell.running.length)
      if (ok) {
        this.acknowledged.push(key)
        this.longestPauseMs = Math.max(this.longestPauseMs, performance.now() - this.#lastAt)
        this.#lastAt = performance.now()
      }
      await delay(pauseMs)
    }
  }
}
