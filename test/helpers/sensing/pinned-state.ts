import { applyEntry, CORE_COMMANDS, createCommandTable, initialState } from '../../../consensus/cell-state/index.ts'
import { MAX_COMMAND_BYTES, type AnyDefinition } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

/** The agreed state of a cell with one member, which applies each command at once. */
export class PinnedState {
  readonly leadership = { term: 1, leader: 1 }
  #state = initialState()
  readonly #table
  readonly #now: () => number

  constructor(peerId: string, commands: readonly AnyDefinition[], now: () => number) {
    this.#table = createCommandTable<AnyDefinition>([...CORE_COMMANDS, ...commands])
    this.#now = now
    void this.submit({ type: 'member-join', peerId, incarnation: new Uint8Array(16) })
  }

  get tree() {
    return this.#state.tree
  }

  async read(): Promise<void> {}

  async requireKnown(): Promise<void> {}

  async submit(request: { type: string } & Record<string, unknown>): Promise<void> {
    const index = this.#state.applied.index + 1
    const session = { client: 'c', opened: 0, sequence: index }
    const head = { v: this.#table.versionOf(request.type), id: `c${index}`, session, time: this.#now() }
    const data = this.#table.codec.encode({ ...head, ...request })
    if (data.length > MAX_COMMAND_BYTES) throw new RangeError('the command is too large')
    const { state, result } = applyEntry(this.#state, { index, term: 1, kind: 'normal', data }, undefined, this.#table)
    this.#state = state
    if (!result.ok) throw new CodedError(result.code, 'the cell refuses the command')
  }
}
