import { z } from 'zod'
import { defineCodec, type Codec } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { marked, unmarked } from '../../../base/storage/mark.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'

/** The format version of the chain's stores, which is separate from the database's version. A newer one is refused. */
export const MESH_STORE_VERSION = 1
const MAX_RECORD_BYTES = 4096

export interface StoreOwner {
  meshId: string
  peerId: string
}

const encoder = new TextEncoder()
const IDENTITY_KEY = encoder.encode('identity')
const HEAD_KEYS = [encoder.encode('head'), encoder.encode('head-again')] as const

const identityCodec = defineCodec(
  'mesh store identity',
  MAX_RECORD_BYTES,
  z.strictObject({
    version: z.literal(MESH_STORE_VERSION),
    meshId: z.string().max(256),
    peerId: z.string().max(256),
  }),
)
/** Reads the version alone, also of a record that a newer release wrote. */
const versionCodec = defineCodec('mesh store version', MAX_RECORD_BYTES, z.object({ version: z.int().min(0) }))

export interface StoreHeadInit<H> {
  /** The sublevel that holds only the head and the identity. */
  meta: Sublevel
  owner: StoreOwner
  schema: z.ZodType<H>
  /** The store's name in error messages. */
  name: string
  /** Creates the error that reports damage to this store. */
  damaged: (what: string, cause?: unknown) => CodedError
}

/**
 * Records a store's owner and its head, which says what the store must contain. Every batch writes two copies of the
 * head, so a lost record, or an old record that reappears, is detected.
 */
export class StoreHead<H> {
  readonly #init: StoreHeadInit<H>
  readonly #codec: Codec<H>

  constructor(init: StoreHeadInit<H>) {
    this.#init = init
    this.#codec = defineCodec(`${init.name} head`, MAX_RECORD_BYTES, init.schema)
  }

  get meta(): Sublevel {
    return this.#init.meta
  }

  /**
   * @returns undefined for a new store
   * @throws {CodedError} the `damaged` error, also for a half-written store; E_MESH_STORE_FOREIGN, E_DATA_VERSION
   */
  async read(): Promise<H | undefined> {
    const { meta } = this.#init
    const [identity, one, two] = await Promise.all([IDENTITY_KEY, ...HEAD_KEYS].map((key) => meta.get(key)))
    if (identity === undefined && one === undefined && two === undefined) return undefined
    if (identity === undefined || one === undefined || two === undefined) {
      // These records are written in one batch, so even a crash cannot leave only some of them.
      throw this.#init.damaged('it is half-written, some of its first records are missing')
    }
    this.#checkIdentity(identity)
    const [head, again] = [this.#open(this.#codec, HEAD_KEYS[0], one), this.#open(this.#codec, HEAD_KEYS[1], two)]
    if (!Buffer.from(this.#codec.encode(head)).equals(this.#codec.encode(again))) {
      throw this.#init.damaged('the two copies of its head differ')
    }
    return head
  }

  /** The writes of a first batch. */
  create(head: H): Write[] {
    return [writeOwner(this.#init.owner), ...this.writes(head)]
  }

  /** Returns the writes that every later batch must include. */
  writes(head: H): Write[] {
    const body = this.#codec.encode(head)
    return HEAD_KEYS.map((key): Write => ({ type: 'put', key, value: marked(key, body) }))
  }

  #checkIdentity(record: Uint8Array): void {
    const { name, owner } = this.#init
    const { version } = this.#open(versionCodec, IDENTITY_KEY, record)
    if (version > MESH_STORE_VERSION) {
      throw new CodedError(
        'E_DATA_VERSION',
        `the ${name} was written by a newer release (version ${version}, this one reads up to ${MESH_STORE_VERSION})`,
        { hint: 'install that release again; data is never downgraded' },
      )
    }
    const found = this.#open(identityCodec, IDENTITY_KEY, record)
    for (const what of ['meshId', 'peerId'] as const) {
      if (found[what] === owner[what]) continue
      throw new CodedError(
        'E_MESH_STORE_FOREIGN',
        `the ${name} belongs to another ${what === 'meshId' ? 'mesh' : 'node'} (${found[what]}, but this is ${owner[what]})`,
        { hint: 'nothing was changed; give this node its own directory, or move the subdirectory `mesh` away' },
      )
    }
  }

  #open<T>(codec: Codec<T>, key: Uint8Array, record: Uint8Array): T {
    const body = unmarked(key, record)
    const name = `its record “${Buffer.from(key).toString()}”`
    if (body === undefined) throw this.#init.damaged(`${name} does not match its checksum`)
    try {
      return codec.decode(body)
    } catch (error) {
      throw this.#init.damaged(`${name} cannot be decoded`, error)
    }
  }
}

/** Big-endian, so that rows lie in the order of their heights. */
export function heightKey(height: number): Uint8Array {
  const key = Buffer.alloc(8)
  key.writeBigUInt64BE(BigInt(height))
  return key
}

export function heightOfKey(key: Uint8Array): number {
  return Number(Buffer.from(key.buffer, key.byteOffset, 8).readBigUInt64BE())
}

/** The database's own error advises to restore a backup, after which this node might vote twice. */
export async function asDamage<T>(damaged: StoreHeadInit<unknown>['damaged'], read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    throw error instanceof CodedError && error.code === 'E_STORAGE_CORRUPT' ? damaged(error.message, error) : error
  }
}

export function writeOwner({ meshId, peerId }: StoreOwner): Write {
  const identity = identityCodec.encode({ version: MESH_STORE_VERSION, meshId, peerId })
  return { type: 'put', key: IDENTITY_KEY, value: marked(IDENTITY_KEY, identity) }
}
