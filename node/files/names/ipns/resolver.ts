import type { PeerId } from '@libp2p/interface'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Content } from '../../content/index.ts'
import { parsePath } from '../../../../protocols/shared/content-path.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { Asker } from '../../../base/http/caller.ts'
import type { Network } from '../../../mesh/network/index.ts'
import { pinCidOf } from '../../pins/index.ts'
import { addressOf, ipnsPath, keyIn } from './address.ts'
import { isNewer, readRecord, recordKey, type IpnsRecord } from './record.ts'

/** The mesh is asked again after this time, whether or not a record was found. */
const FRESH_MS = 60_000
const MISSING_MS = 5_000
/** A cell publishes up to 1024 names and follows as many, in turn. A smaller cache would never have a hit. */
const MAX_KNOWN = 4096
/** The limit on a chain of IPNS names that point to each other. */
const MAX_STEPS = 8

interface FindOptions {
  /** Asks the mesh, also where a record was found within the last minute. */
  isFresh?: boolean
}

interface Records extends Pick<Network['records'], 'get' | 'put'> {
  /** Returns the records that cells keep out of the DHT. */
  ofCells?(address: string, signal: AbortSignal): Promise<Uint8Array[]>
}

interface CachedRecord {
  record: IpnsRecord | undefined
  until: number
}

/** IPNS records of the mesh. Nobody outside is asked. */
export class IpnsResolver {
  readonly #now: () => number
  readonly #records: Records
  readonly #content: Pick<Content, 'resolve'>
  readonly #own: (address: string) => string | undefined
  /** By address; those found last are at the end. */
  readonly #known = new Map<string, CachedRecord>()

  /** @param own - returns the CID of a name that this node's cell publishes, which needs no lookup */
  constructor(
    records: Records,
    content: Pick<Content, 'resolve'>,
    own: (address: string) => string | undefined,
    now = machineTime,
  ) {
    this.#now = now
    this.#records = records
    this.#content = content
    this.#own = own
  }

  /** @returns the newest valid record that there is; one that was found before is not given up for an older one */
  async find(key: PeerId, signal: AbortSignal, { isFresh = false }: FindOptions = {}): Promise<IpnsRecord | undefined> {
    const known = this.#known.get(addressOf(key))
    if (known !== undefined && !isFresh && performance.now() < known.until) return known.record
    const found = await Promise.all([
      this.#records.get(recordKey(key), signal),
      this.#records.ofCells?.(addressOf(key), signal) ?? [],
    ])
    let newest = known?.record !== undefined && known.record.expires > this.#now() ? known.record : undefined
    for (const bytes of found.flat()) {
      const record = await readRecord(key, bytes).catch(() => undefined)
      if (record !== undefined && isNewer(record, newest)) newest = record
    }
    this.#keep(key, newest)
    return newest
  }

  /** @returns how many other nodes have taken it */
  async publish(key: PeerId, record: IpnsRecord, signal: AbortSignal): Promise<number> {
    this.note(key, record)
    return this.#records.put(recordKey(key), record.bytes, signal)
  }

  note(key: PeerId, record: IpnsRecord): void {
    if (isNewer(record, this.#known.get(addressOf(key))?.record)) this.#keep(key, record)
  }

  /**
   * @param text - `/ipns/KEY[/path]`
   * @returns `CID[/path]`
   * @throws {CodedError} E_CID_INVALID, E_IPNS_UNKNOWN
   */
  async path(text: string, signal: AbortSignal, options: FindOptions = {}): Promise<string> {
    let path = text
    for (let step = 0; step < MAX_STEPS; step++) {
      const [key, ...below] = ipnsPath(path) ?? []
      if (key === undefined) return contentIn(path)
      path = [await this.#value(keyIn(key), signal, options), ...below].join('/')
    }
    throw new CodedError('E_IPNS_UNKNOWN', `${text} leads through too many IPNS names, or into a loop`, {
      hint: 'ask the publisher of the name to correct it',
    })
  }

  /** CID of `/ipns/KEY[/path]`, or of what a record says; what is on the way is fetched. @throws {CodedError} as `path` */
  async cid(text: string, asker: Asker, options: FindOptions = {}): Promise<string> {
    return pinCidOf(await this.#content.resolve(await this.path(text, asker.signal, options), asker))
  }

  async #value(key: PeerId, signal: AbortSignal, options: FindOptions): Promise<string> {
    const address = addressOf(key)
    const value = this.#own(address) ?? (await this.find(key, signal, options))?.value
    return value ?? refuseUnknownAddress(address)
  }

  #keep(key: PeerId, record: IpnsRecord | undefined): void {
    const address = addressOf(key)
    this.#known.delete(address)
    this.#known.set(address, { record, until: performance.now() + (record === undefined ? MISSING_MS : FRESH_MS) })
    const [oldest] = this.#known.keys()
    if (this.#known.size > MAX_KNOWN && oldest !== undefined) this.#known.delete(oldest)
  }
}

/** A record's value is untrusted, so only a path to content is accepted. @throws {CodedError} E_CID_INVALID */
function contentIn(value: string): string {
  const { root, segments } = parsePath(value)
  return [root, ...segments].join('/')
}

/** @throws {CodedError} E_IPNS_UNKNOWN */
export function refuseUnknownAddress(address: string): never {
  throw new CodedError('E_IPNS_UNKNOWN', `no node of this mesh has a valid record of /ipns/${address}`, {
    hint: `another operator must share its name with your cell; fetch an external record with ${kairos('name import … --outside')}, or give it with \`--record FILE\`; Kubo exports one with \`ipfs routing get\``,
  })
}
