import { rmSync } from 'node:fs'
import { cp, mkdtemp, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CellApi, type Access } from './cell-api.ts'
import type { NodeHere } from '../here.ts'
import { freePort } from '../ports.ts'
import { Stage, type RunningProcess } from '../processes.ts'

export interface JoinOptions {
  port?: number
  /** told to others in place of its own port: a way that a test can cut */
  announce?: number
}

export interface CellOptions {
  /** variables of its nodes, such as configuration keys */
  env?: NodeJS.ProcessEnv
  /** each in a process of its own, which can be killed */
  apart?: boolean
  /** the program that they are made with and run, where it is not that of this checkout; asks for `apart` */
  bin?: string | undefined
  /** what the tickets of its members give, as options of `invite` */
  invitation?: string[]
}

/** A full node of the cell: its directory stays, what runs on it comes and goes. */
interface CellNode {
  running: NodeHere | RunningProcess | undefined
  access: Access | undefined
  peerId: string
  address: string
}

const NAMES = ['a', 'b', 'c', 'd', 'e']
/** Directories of cells that have grown and stopped, by how many they are and what their tickets gave. */
const GROWN = new Map<string, Promise<string>>()

async function grow(count: number, invitation: string[]): Promise<string> {
  const kept = await mkdtemp(join(tmpdir(), 'kairos-grown-'))
  process.once('exit', () => rmSync(kept, { recursive: true, force: true }))
  const cell = await RealCell.open({ invitation })
  try {
    await cell.found('a')
    for (const name of NAMES.slice(1, count)) await cell.join(name, 'a')
    await cell.voters(count)
    await cell.acquainted()
    await Promise.all(cell.names.map((name) => cell.end(name)))
    await cp(cell.stage.path(), kept, { recursive: true })
    return kept
  } finally {
    await cell.close()
  }
}

/** One cell of real nodes on disks of their own, under loopback ports that stay. */
export class RealCell extends CellApi {
  readonly stage: Stage
  readonly #nodes = new Map<string, CellNode>()
  readonly #options: CellOptions

  private constructor(stage: Stage, options: CellOptions) {
    super()
    this.stage = stage
    this.#options = options
  }

  static async open(options: CellOptions = {}): Promise<RealCell> {
    return new RealCell(await Stage.open(), options)
  }

  /**
   * A founder `a`, and as many that joined it as make `count`: all voters. It has grown once in this process, and is
   * copied; so there is one at a time.
   */
  static async of(count: number, options: CellOptions = {}): Promise<RealCell> {
    const { invitation = [] } = options
    const kind = [count, ...invitation].join()
    const template = GROWN.get(kind) ?? grow(count, invitation)
    GROWN.set(kind, template)
    const from = await template
    const cell = await RealCell.open(options)
    try {
      await cp(from, cell.stage.path(), { recursive: true })
      await cell.stage.keeping(async () => {
        await Promise.all(NAMES.slice(0, count).map((name) => cell.run(name)))
        await cell.voters(count)
        await cell.acquainted()
        await cell.leader()
      })
      return cell
    } catch (error) {
      await cell.close()
      throw error
    }
  }

  close(): Promise<void> {
    return this.stage.close()
  }

  /** Where it listens. */
  address(name: string): string {
    return this.#node(name).address
  }

  override get names(): string[] {
    return [...this.#nodes.keys()]
  }

  override get running(): string[] {
    return this.names.filter((name) => this.#node(name).running !== undefined)
  }

  override peerId(name: string): string {
    return this.#node(name).peerId
  }

  pid(name: string): number {
    const running = this.#running(name)
    if (!('child' in running)) throw new Error(`${name} has no process of its own`)
    return running.child.pid!
  }

  #running(name: string): NodeHere | RunningProcess {
    const { running } = this.#node(name)
    if (running === undefined) throw new Error(`${name} does not run`)
    return running
  }

  async found(name: string, { port, announce }: JoinOptions = {}, ...flags: string[]): Promise<void> {
    await this.#did(name, ['init', '--name', name, '--profile', 'test', '-q', ...flags, ...(await listen(port))])
    await this.#begin(name, announce)
  }

  async join(name: string, through: string, { port, announce }: JoinOptions = {}): Promise<void> {
    await this.enter(name, await this.ticket(through), port)
    await this.#begin(name, announce)
  }

  async ticket(issuer: string): Promise<string> {
    const { invitation = [] } = this.#options
    return (await this.#did(issuer, ['invite', '--role', 'full', '-q', ...invitation])).trim()
  }

  async enter(name: string, ticket: string, port?: number): Promise<void> {
    await this.#did(name, ['join', ticket, '--name', name, '--profile', 'test', '-q', ...(await listen(port))])
  }

  #did(name: string, args: string[]): Promise<string> {
    return this.stage.did(name, args, programOf(this.#options))
  }

  /** @param other - where it is to run differently from the others */
  async run(name: string, other: Pick<CellOptions, 'env' | 'bin'> = {}): Promise<void> {
    const { env = {}, apart = false, bin } = { ...this.#options, ...other }
    const start = apart ? this.stage.runApart(name, [], { env, ...programOf({ bin }) }) : this.stage.run(name, env)
    await this.#started(name, await start)
  }

  /** As `run`, under another program, such as one that notes what is synced. */
  async runUnder(name: string, start: () => Promise<RunningProcess>): Promise<void> {
    await this.#started(name, await start())
  }

  async #started(name: string, running: NodeHere | RunningProcess): Promise<void> {
    const read = async (file: string) => (await readFile(this.stage.path(name, file), 'utf8')).trim()
    const access = { url: await read('api'), token: await read('api.token') }
    // Clients ask about it by its id also in the middle of its restart.
    const { peerId: known = '', address: last = '' } = this.#nodes.get(name) ?? {}
    this.#nodes.set(name, { running, access, peerId: known, address: last })
    const { peerId, addresses } = await this.get<{ peerId: string; addresses: string[] }>(name, 'id')
    this.#nodes.set(name, { running, access, peerId, address: addresses[0]! })
  }

  /** @returns its exit code */
  async end(name: string): Promise<number | null> {
    const { code } = await this.#running(name).stop()
    this.#node(name).running = undefined
    return code
  }

  /** For a node that ended by itself. */
  async gone(name: string): Promise<{ code: number | null; stderr: string }> {
    const ended = await this.#running(name).end
    this.#node(name).running = undefined
    return ended
  }

  async kill(name: string): Promise<void> {
    process.kill(this.pid(name), 'SIGKILL')
    await this.gone(name)
  }

  protected override access(name: string): Access | undefined {
    return this.#node(name).access
  }

  async #begin(name: string, announce: number | undefined): Promise<void> {
    const settings = announce === undefined ? {} : { 'network.announce': `/ip4/127.0.0.1/tcp/${announce}` }
    for (const [key, value] of Object.entries(settings)) await this.#did(name, ['config', 'set', key, value])
    await this.run(name)
  }

  #node(name: string): CellNode {
    const node = this.#nodes.get(name)
    if (node === undefined) throw new Error(`there is no ${name}`)
    return node
  }
}

function programOf({ bin }: { bin?: string | undefined }): { bin?: string } {
  return bin === undefined ? {} : { bin }
}

async function listen(port: number | undefined): Promise<string[]> {
  return ['--listen', `/ip4/127.0.0.1/tcp/${port ?? (await freePort())}`]
}
