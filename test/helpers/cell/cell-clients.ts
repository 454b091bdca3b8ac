import { checkLinearizable, type Operation } from '../../simulation/linearizability.ts'
import type { CellMemberRow } from '../../../node/app/start/operations.ts'
import type { Answer, CellApi } from './cell-api.ts'
import { eventually } from '../processes.ts'

const REGISTERS = 4
/** Longer than an election: who waits for an answer no longer calls it unknown and goes on. */
const TIMEOUT_MS = 4_000
/** Many ask at once, and leave the nodes the time to answer. */
const PAUSE_MS = 60
/** These say that nothing was done. */
const NOTHING_DONE = new Set(['E_NO_QUORUM', 'E_CELL_BUSY', 'E_CELL_CLOCK'])

/** Clients that set and read labels of one member through all nodes, and the history of what they were told. */
export class CellClients {
  readonly #cell: CellApi
  /** whose labels are the registers, whatever becomes of its process */
  readonly #holder: string
  readonly #history: Operation[] = []
  #moment = 0
  #value = 0
  #isOver = false
  #tasks: Promise<void>[] = []

  constructor(cell: CellApi) {
    this.#cell = cell
    this.#holder = cell.names[0]!
  }

  start(count: number): void {
    this.#isOver = false
    this.#tasks = Array.from({ length: count }, (_, client) => this.#run(client))
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#tasks)
  }

  /** Waits for so many more answers to reads and to writes. */
  async serves(count: number): Promise<void> {
    const before = this.answered
    await eventually(`${count} more answers of each kind`, () => {
      const { gets, sets } = this.answered
      return gets >= before.gets + count && sets >= before.sets + count
    })
  }

  get answered(): { gets: number; sets: number } {
    const done = this.#history.filter(({ returned }) => returned !== undefined)
    const gets = done.filter(({ kind }) => kind === 'get').length
    return { gets, sets: done.length - gets }
  }

  get history(): readonly Operation[] {
    return this.#history
  }

  get verdict(): ReturnType<typeof checkLinearizable> {
    return checkLinearizable(this.#history)
  }

  async #run(client: number): Promise<void> {
    const { names } = this.#cell
    for (let turn = client; !this.#isOver; turn++) {
      const node = names[turn % names.length]!
      const key = Math.floor(Math.random() * REGISTERS)
      if (Math.random() < 0.5) await this.#set(client, node, key)
      else await this.#get(client, node, key)
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
    }
  }

  async #set(client: number, node: string, key: number): Promise<void> {
    const value = ++this.#value
    const operation = this.#call(client, key, 'set', value)
    const answer = await this.#cell.setLabel(node, this.#holder, `r${key}`, String(value), TIMEOUT_MS)
    this.#settle(operation, answer, () => 1)
  }

  async #get(client: number, node: string, key: number): Promise<void> {
    const operation = this.#call(client, key, 'get', 0)
    const answer = await this.#cell.call<{ members: CellMemberRow[] }>(node, 'members', { timeoutMs: TIMEOUT_MS })
    const first = this.#cell.peerId(this.#holder)
    this.#settle(operation, answer, ({ members }) =>
      Number(members.find(({ peerId }) => peerId === first)?.labels[`r${key}`] ?? 0),
    )
  }

  #call(client: number, key: number, kind: 'get' | 'set', value: number): Operation {
    const called = ++this.#moment
    const id = `${kind}-${called}`
    return { client, id, key, kind, value, expected: 0, called, returned: undefined, result: undefined }
  }

  #settle<T>(operation: Operation, answer: Answer<T>, resultOf: (data: T) => number): void {
    if (!answer.ok && NOTHING_DONE.has(answer.code)) return
    if (answer.ok) {
      operation.returned = ++this.#moment
      operation.result = resultOf(answer.data)
    }
    this.#history.push(operation)
  }
}
