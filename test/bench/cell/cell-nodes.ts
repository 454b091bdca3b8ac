import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CellStatusDocument } from '../../../node/mesh/cell/schemas.ts'
import { document, eventually, Stage, type RunningProcess } from '../../helpers/processes.ts'
import { awaitCalm } from '../cpu-time.ts'
import { post, VALUE, type Write } from './cell-load.ts'

const NAMES = ['a', 'b', 'c'] as const
type Name = (typeof NAMES)[number]

/** Three full nodes of one cell, each a process with a disk of its own. */
export class ThreeNodes {
  readonly #stage: Stage
  readonly #running = new Map<Name, RunningProcess>()

  private constructor(stage: Stage) {
    this.#stage = stage
  }

  static async start(): Promise<ThreeNodes> {
    const nodes = new ThreeNodes(await Stage.open())
    for (const name of NAMES) await nodes.#enter(name)
    await eventually('three voters', async () => (await nodes.status('a'))?.voters.length === 3)
    return nodes
  }

  async leader(): Promise<Name> {
    return eventually('a leader', async () => {
      for (const name of this.#running.keys()) if ((await this.status(name))?.role === 'leader') return name
      return undefined
    })
  }

  /** Puts a value of 256 bytes through a node. */
  async writer(name: Name): Promise<Write> {
    const read = async (file: string) => (await readFile(join(this.#stage.path(name), file), 'utf8')).trim()
    const [url, token] = [await read('api'), await read('api.token')]
    const authorization = `Bearer ${token}`
    return (key) => post(`${url}/api/v1/kv/put`, { key, value: VALUE }, { authorization })
  }

  /** Makes every member move its recent values into its tree, which the root in its status needs. */
  async fold(): Promise<void> {
    await Promise.all(NAMES.map((name) => this.status(name)))
  }

  untilCalm(): Promise<void> {
    return awaitCalm([...this.#running.values()].map(({ child }) => child.pid!))
  }

  async kill(name: Name): Promise<void> {
    await this.#running.get(name)?.stop('SIGKILL')
    this.#running.delete(name)
  }

  signal(name: Name, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#running.get(name)?.child.kill(signal)
  }

  async untilQuiet(): Promise<void> {
    await eventually('a quiet cell', async () => {
      const all = await Promise.all(NAMES.map((name) => this.status(name)))
      return all.every((status) => status?.isQuiet === true && status.term === all[0]?.term)
    })
  }

  async run(name: Name): Promise<void> {
    this.#running.set(name, await this.#stage.runApart(name))
  }

  path(name: Name): string {
    return this.#stage.path(name)
  }

  others(name: Name): Name[] {
    return NAMES.filter((other) => other !== name)
  }

  close(): Promise<void> {
    return this.#stage.close()
  }

  status(name: Name): Promise<CellStatusDocument | undefined> {
    return document(this.#stage.path(name), 'cell')
  }

  async #enter(name: Name): Promise<void> {
    await this.#stage.did(name, ['init', '--name', name, '--profile', 'test'])
    if (name !== 'a') {
      const ticket = await this.#stage.did('a', ['invite', '--role', 'full', '-q'])
      await this.#stage.did(name, ['join', ticket.trim()])
    }
    await this.run(name)
  }
}
