import { z } from 'zod'
import { MAX_RENAMED } from '../../../../consensus/cell-state/index.ts'
import type { Member } from '../../../../protocols/admission/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { LedgerStore } from '../ticket-ledger.ts'

const KEY = 'roster/names'
/** The names of this many cells are kept. A mesh has fewer operators. */
const MAX_CELLS = 128

/** The cell's generation, and the index of its last renaming. */
export type NamesVersion = [generation: number, index: number]
type Names = [peerId: string, name: string][]

const whole = z.int().min(0)
const ofCell = z.tuple([z.string(), z.tuple([whole, whole]), z.array(z.tuple([z.string(), z.string()]))])
const codec = defineCodec('member names', MAX_CELLS * MAX_RENAMED * 320, z.array(ofCell))

/** The names that cells have given their members in place of those in the certificates. */
export class MemberNames {
  readonly #store: LedgerStore
  readonly #cells = new BoundedMap<string, { version: NamesVersion; names: Map<string, string> }>(MAX_CELLS)

  constructor(store: LedgerStore) {
    this.#store = store
  }

  async load(): Promise<void> {
    const bytes = await this.#store.get(KEY)
    for (const [cell, version, names] of bytes ? codec.decode(bytes) : [])
      this.#cells.set(cell, { version, names: new Map(names) })
  }

  /** A cell names only its own nodes. @returns undefined for a node that was not renamed */
  of({ peerId, cell }: Pick<Member, 'peerId' | 'cell'>): string | undefined {
    return this.#cells.get(cell)?.names.get(peerId)
  }

  renamed(member: Member): Member {
    const name = this.of(member)
    return name === undefined ? member : { ...member, name }
  }

  versionOf(cell: string): NamesVersion | undefined {
    return this.#cells.get(cell)?.version
  }

  /** What a full node adds to its status, so that its peers fetch the names of its cell. */
  heads(cell: string): Record<string, string> {
    const version = this.versionOf(cell)
    return version === undefined ? {} : { names: version.join(':') }
  }

  /** The names take effect at once. @returns a promise that resolves when they are stored */
  async set(cell: string, version: NamesVersion, names: Names): Promise<void> {
    this.#cells.renew(cell, { version, names: new Map(names) })
    await this.#store.put(
      KEY,
      codec.encode([...this.#cells].map(([one, kept]) => [one, kept.version, [...kept.names]])),
    )
  }
}
