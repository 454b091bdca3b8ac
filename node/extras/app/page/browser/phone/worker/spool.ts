/** The encrypted blocks of one upload. They outlast a reload, so that the home cell can keep those that it has got. */
import type { CID } from 'multiformats/cid'
import type { Keyring } from '../../../../../files/folders/format/access.ts'
import type { FileEntry } from '../../../../../files/folders/format/listing.ts'
import { writePieces } from '../../../../../files/folders/format/pieces.ts'
import { hashed } from '../../../../../files/folders/format/sealed.ts'
import { Records, type Queued } from '../records.ts'
import { outgoing, writeAll, type OpenFile } from './disk.ts'
import type { Offer } from './home.ts'

const CHUNK_BYTES = 1_048_576

interface Sealed {
  entry: FileEntry
  /** The number of identities that the folder had. Removing a device adds one. */
  identities: number
  places: Map<string, [offset: number, length: number]>
  bytes: number
}

const spools = new Records<Sealed>('spool')

export async function dropSpool(id: string): Promise<void> {
  await spools.delete(id)
  await outgoing.remove(id)
}

export class Spool implements Offer {
  /** It is called with the share of the blocks that the home cell has fetched. */
  onServed = (_share: number): void => undefined
  readonly #queued: Queued
  readonly #file: OpenFile
  readonly #served = new Set<string>()
  #sealed: Sealed | undefined

  private constructor(queued: Queued, file: OpenFile, sealed: Sealed | undefined) {
    this.#queued = queued
    this.#file = file
    this.#sealed = sealed?.bytes === file.getSize() ? sealed : undefined
  }

  static async open(queued: Queued): Promise<Spool> {
    const sealed = await spools.get(queued.id)
    return new Spool(queued, await outgoing.open(queued.id), sealed)
  }

  /** Encrypts the file, unless it is encrypted to the folder's newest identity already. */
  async seal(keyring: Keyring, onRead: (share: number) => void, signal: AbortSignal): Promise<FileEntry> {
    const identities = keyring.identities.length
    if (this.#sealed?.identities === identities) return this.#sealed.entry
    const { id, file } = this.#queued
    await spools.delete(id)
    this.#file.truncate(0)
    this.#served.clear()
    async function* content(): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < file.size; at += CHUNK_BYTES) {
        signal.throwIfAborted()
        onRead(at / file.size)
        yield new Uint8Array(await file.slice(at, at + CHUNK_BYTES).arrayBuffer())
      }
    }
    const places: Sealed['places'] = new Map()
    let [bytes, hash] = [0, '']
    const put = async (cid: CID, block: Uint8Array): Promise<void> => {
      writeAll(this.#file, block, bytes)
      places.set(cid.toString(), [bytes, block.length])
      bytes += block.length
    }
    const chunks = hashed(content(), (found) => (hash = found))
    const pieces = await writePieces(put, keyring, chunks, [], file.size)
    const entry: FileEntry = {
      kind: 'file',
      pieces,
      size: file.size,
      mtimeMs: file.lastModified,
      executable: false,
      hash,
    }
    this.#file.flush()
    this.#sealed = { entry, identities, places, bytes }
    await spools.set(id, this.#sealed)
    return entry
  }

  sizeOf(cid: CID): number | undefined {
    return this.#sealed?.places.get(cid.toString())?.[1]
  }

  get(cid: CID): Uint8Array | undefined {
    const [at, length] = this.#sealed?.places.get(cid.toString()) ?? []
    if (at === undefined || length === undefined) return undefined
    const block = new Uint8Array(length)
    this.#file.read(block, { at })
    this.onServed(this.#served.add(cid.toString()).size / this.#sealed!.places.size)
    return block
  }

  close(): void {
    this.#sealed = undefined
    this.#file.close()
  }
}
