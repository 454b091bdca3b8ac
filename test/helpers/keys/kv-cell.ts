import { applyEntry, CORE_COMMANDS, createCommandTable, initialState } from '../../../consensus/cell-state/index.ts'
import { applyBatch, kvBatch } from '../../../consensus/kv/commands.ts'
import { LIMITS } from '../../../consensus/kv/limits.ts'
import { Commands } from '../../../node/mesh/cell/commands.ts'
import { COMMANDS } from '../../../node/extras/state/kv/commands.ts'
import { LeaseTimers } from '../../../node/extras/state/kv/lease-timers.ts'
import { LocalStore } from '../../../node/extras/state/kv/local-store.ts'
import { steadyClock } from '../../../node/base/host/wall-clock.ts'

/** The real commands. With `deletedAtOnce`, a few keys are enough for a deletion that hides them. */
function tableOf(deletedAtOnce?: number) {
  const apply = (draft, { salt, writes }) => {
    draft.answer = applyBatch(draft, salt, writes, { ...LIMITS, deletedAtOnce })
    return { ok: true }
  }
  const batch = deletedAtOnce === undefined ? kvBatch : { ...kvBatch, apply }
  return createCommandTable([...CORE_COMMANDS, ...COMMANDS.filter((one) => one !== kvBatch), batch])
}

/** The real state machine and store on a log in memory, with a clock that the test moves. */
export class KvCell {
  state = initialState()
  time = 1_800_000_000_000
  isLeader = true
  leadership = { term: 1, leader: 1 }
  /** Appends every command twice, as a retry would. */
  repeats = false
  readonly store: LocalStore
  readonly #listeners = []
  readonly #commands: Commands
  readonly #table

  constructor({ deletedAtOnce = undefined, quotaBytes = LIMITS.storeBytes } = {}) {
    const now = () => this.time
    const require = async () => {}
    this.#table = tableOf(deletedAtOnce)
    this.#commands = new Commands(this, () => {}, this.#table, { now, require })
    this.store = new LocalStore(this, steadyClock(now), async () => {}, quotaBytes, new LeaseTimers(now))
    this.store.start()
  }

  get tree() {
    return this.state.tree
  }

  get applied() {
    return this.state.applied.index
  }

  async read() {}

  submit(request) {
    return this.#commands.submit(request)
  }

  async propose(_id, data) {
    const outcome = this.#append(data)
    if (this.repeats) this.#append(data)
    return outcome
  }

  #append(data) {
    const outcome = applyEntry(
      this.state,
      { index: this.applied + 1, term: 1, kind: 'normal', data },
      undefined,
      this.#table,
    )
    this.state = outcome.state
    for (const [changed] of this.#listeners) changed(outcome.changes.map(({ key }) => key))
    return outcome
  }

  subscribe(...listener) {
    this.#listeners.push(listener)
    return () => {}
  }

  install(state) {
    this.state = state
    for (const [, replaced] of this.#listeners) replaced()
  }

  maintain() {
    return this.store.maintain(new AbortController().signal)
  }
}
