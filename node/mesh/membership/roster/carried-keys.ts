import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import type { LedgerStore } from '../ticket-ledger.ts'

const KEY = 'roster/carried'
/** Beyond this many the oldest is forgotten, and its line must be accepted again. */
const MAX_CARRIED = 64

const schema = z.object({
  peerId: z.string(),
  cell: z.string(),
  addresses: z.array(z.string()),
  checkpoint: z.string().exactOptional(),
  /** The `since` of the key's roster entry when the line was accepted. */
  since: z.number(),
  briefFrom: z.number().exactOptional(),
})
export type CarriedKey = z.infer<typeof schema>
const codec = defineCodec('carried keys', 262_144, z.array(schema).max(MAX_CARRIED))

/** The full nodes whose lines this node's operator has accepted with `kairos recover --accept`. */
export class CarriedKeys {
  all: readonly CarriedKey[] = []
  readonly #store: LedgerStore
  #loading: Promise<void> | undefined

  constructor(store: LedgerStore) {
    this.#store = store
  }

  load(): Promise<void> {
    return (this.#loading ??= this.#store.get(KEY).then((bytes) => void (this.all = bytes ? codec.decode(bytes) : [])))
  }

  async add(key: CarriedKey): Promise<void> {
    await this.load()
    await this.#save([...this.all.filter(({ peerId }) => peerId !== key.peerId), key].slice(-MAX_CARRIED))
  }

  async drop(isOver: (key: CarriedKey) => boolean): Promise<void> {
    if (this.all.some(isOver)) await this.#save(this.all.filter((key) => !isOver(key)))
  }

  #save(all: CarriedKey[]): Promise<void> {
    this.all = all
    return this.#store.put(KEY, codec.encode(all))
  }
}
