import type { Sublevel, Write } from '../../base/storage/sublevel.ts'

const ROW = 'o\u0000'
const AFTER_ROWS = 'o\u0001'
const NOTHING = new Uint8Array()

/**
 * The pins that changed while nobody compared them with what this node holds: from a clean stop of that comparison to the
 * next start. The owner makes its calls one after the other, in the order of the changes.
 */
export class MissedChanges {
  readonly #store: Sublevel
  /** `whole`: only pins that have a row need to be checked. `noting`: that becomes true once `looked` is called. */
  #state: 'unknown' | 'noting' | 'whole' = 'unknown'

  constructor(store: Sublevel) {
    this.#store = store
  }

  get isWhole(): boolean {
    return this.#state === 'whole'
  }

  /**
   * Called when a state is loaded.
   * @param isWhole - whether it is the state of the last clean stop, which left all rows
   */
  begin(isWhole: boolean): void {
    // If one state has replaced another, the changes between them are unknown.
    this.#state = isWhole ? 'whole' : 'unknown'
  }

  /** Takes all rows. @returns their CIDs, undefined where any pin may have changed */
  async take(): Promise<string[] | undefined> {
    const { isWhole } = this
    this.#state = 'unknown'
    const keys: Uint8Array[] = []
    for await (const key of this.#store.keys({ gte: ROW, lt: AFTER_ROWS })) keys.push(key)
    await this.#store.batch(keys.map((key) => ({ type: 'del', key })))
    return isWhole ? keys.map((key) => Buffer.from(key).toString('latin1', ROW.length)) : undefined
  }

  /** From now on each change gets a row. */
  begunNoting(): void {
    this.#state = 'noting'
  }

  /** Records that all pins except these had been checked when noting began. */
  async looked(open: readonly string[]): Promise<void> {
    await this.#store.batch(rowsOf(open))
    if (this.#state === 'noting') this.#state = 'whole'
  }
}

/** To be written together with what else the change writes. */
export function rowsOf(cids: readonly string[]): Write[] {
  return cids.map((cid) => ({ type: 'put', key: `${ROW}${cid}`, value: NOTHING }))
}
