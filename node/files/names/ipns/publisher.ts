import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { requestOf, type Generation } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { CellSecrets, CellState } from '../../../mesh/cell/index.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { agreedNames } from '../../pins/index.ts'
import { isRecordOpen } from '../sharing.ts'
import { addressOf } from './address.ts'
import { namePublish, nameUnpublish, publications, type Publication } from './commands.ts'
import type { IpnsResolver } from './resolver.ts'
import { nameKey, sealKey } from './keys.ts'
import { signRecord, type IpnsRecord } from './record.ts'

/** Records are renewed as in Kubo, because the nodes that keep them come and go. */
const RENEW_MS = 4 * 3_600_000
/** The delay before a retry if no other node accepted the record. */
const AGAIN_MS = 30_000
/** Sequence numbers that are skipped after a recovery, beside one for each millisecond that was lost. */
const SKIPPED_SEQUENCES = 1_000_000

export interface Published extends Publication {
  readonly record: IpnsRecord
  /** other nodes that have taken the record now */
  readonly holders: number
}

/** Publishes names of the cell as IPNS records, and renews them: on the leader, or where somebody asks for it. */
export class IpnsPublisher {
  readonly #cell: CellState
  readonly #secrets: CellSecrets
  readonly #resolver: IpnsResolver
  readonly #log: Log
  /** By name: the record that was published, and when it is due again. */
  readonly #due = new Map<string, { sequence: number; isTaken: boolean; isOpen?: boolean; at: number }>()

  constructor(cell: CellState, secrets: CellSecrets, resolver: IpnsResolver, log: Log) {
    this.#cell = cell
    this.#secrets = secrets
    this.#resolver = resolver
    this.#log = log
  }

  /** Names whose record no other node has taken. */
  get untaken(): string[] {
    return [...this.#due].filter(([, { isTaken }]) => !isTaken).map(([name]) => name)
  }

  /** The records that were signed under a wrong clock may have expired already. */
  renewAll(): void {
    for (const due of this.#due.values()) due.at = 0
  }

  async run(signal: AbortSignal): Promise<void> {
    if (!this.#cell.isLeader) return this.#due.clear()
    for (const name of this.#due.keys())
      if (publications.get(this.#cell.tree, name) === undefined) this.#due.delete(name)
    for (const [name, publication] of publications.entries(this.#cell.tree)) {
      try {
        await this.#step(name, publication, signal)
      } catch (error) {
        signal.throwIfAborted()
        this.#due.set(name, { sequence: publication.sequence, isTaken: false, at: performance.now() + AGAIN_MS })
        this.#log.debug('a name is not published yet', { name, code: codeOf(error), reason: messageOf(error) })
      }
    }
  }

  /** After a recovery: moves every sequence number past those that the lost part of the state may have used. */
  async skipLostSequences({ time, previous }: Generation): Promise<void> {
    const skipped = SKIPPED_SEQUENCES + Math.max(0, time - previous.time)
    for (const [name, { sequence, address, key }] of publications.entries(this.#cell.tree)) {
      const above = sequence + skipped
      if (this.#cidOf(name) === undefined || above >= Number.MAX_SAFE_INTEGER) continue
      await this.#cell.submit(requestOf(namePublish, { name, address, above, ...(key !== undefined && { key }) }))
    }
  }

  async #step(name: string, { cid, sequence }: Publication, signal: AbortSignal): Promise<void> {
    const now = this.#cidOf(name)
    if (now === undefined) {
      await this.#cell.submit(requestOf(nameUnpublish, { name }))
      return
    }
    const due = this.#due.get(name)
    const isOpened = due?.isOpen === false && isRecordOpen(this.#cell.tree, name, now)
    if (now === cid && due?.sequence === sequence && !isOpened && performance.now() < due.at) return
    await this.publish(name, signal)
  }

  /**
   * @param given - a key from elsewhere: the name goes on under its address
   * @throws {CodedError} E_NAME_UNKNOWN, E_NAME_KEY, E_INVALID_INPUT
   */
  async publish(name: string, signal: AbortSignal, given?: Ed25519PrivateKey): Promise<Published> {
    const privateKey = given ?? (await this.keyOf(name))
    const key = peerIdFromPrivateKey(privateKey)
    if (given !== undefined) this.#refuseSecond(name, addressOf(key))
    // A cell that was restored from a backup may have forgotten what it has published since.
    const seen = await this.#resolver.find(key, signal, { isFresh: true })
    const above = Number(seen?.sequence ?? 0)
    if (above >= Number.MAX_SAFE_INTEGER) throw lastOf(addressOf(key))
    const before = publications.get(this.#cell.tree, name)
    const isAgreed = before !== undefined && before.cid === this.#cidOf(name) && above <= before.sequence
    if (!isAgreed || given !== undefined) {
      const kept = given ? sealKey(await this.#secrets.forSealing(), name, given) : before?.key
      const request = { name, address: addressOf(key), above, ...(kept !== undefined && { key: kept }) }
      await this.#cell.submit(requestOf(namePublish, request))
    }
    const publication = publications.get(this.#cell.tree, name)!
    const record = await signRecord(privateKey, `/ipfs/${publication.cid}`, publication.sequence)
    const isOpen = isRecordOpen(this.#cell.tree, name, publication.cid)
    const holders = isOpen ? await this.#resolver.publish(key, record, signal) : 0
    if (!isOpen) this.#resolver.note(key, record)
    const isTaken = holders > 0 || !isOpen
    const at = performance.now() + (isTaken ? RENEW_MS : AGAIN_MS)
    this.#due.set(name, { sequence: publication.sequence, isTaken, isOpen, at })
    return { ...publication, record, holders }
  }

  /** Signs the present record of an address that the cell publishes, if the asker may read its name. */
  async recordOf(address: string, mayRead: (name: string) => boolean = () => true): Promise<Uint8Array | undefined> {
    const [name, published] = publications.entries(this.#cell.tree).find(([, one]) => one.address === address) ?? []
    if (name === undefined || this.#cidOf(name) === undefined || !mayRead(name)) return undefined
    // A member that has just joined does not have the cell's secrets yet.
    const key = await this.keyOf(name).catch(() => undefined)
    return key && (await signRecord(key, `/ipfs/${published!.cid}`, published!.sequence)).bytes
  }

  /** @throws {CodedError} E_NAME_KEY */
  async keyOf(name: string): Promise<Ed25519PrivateKey> {
    return nameKey(await this.#secrets.all(), name, publications.get(this.#cell.tree, name)?.key)
  }

  #cidOf(name: string): string | undefined {
    return agreedNames.get(this.#cell.tree, name)?.[0]?.[0]
  }

  /** Two names under one key would take the address from each other. */
  #refuseSecond(name: string, address: string): void {
    for (const [other, published] of publications.entries(this.#cell.tree))
      if (other !== name && published.address === address)
        throw new CodedError('E_INVALID_INPUT', `${other} is published as /ipns/${address} already`, {
          hint: `unpublish that name first: ${kairos(`name unpublish ${other}`)}`,
        })
  }
}

/** Anybody who has the key can publish such a record, including a removed member. */
function lastOf(address: string): CodedError {
  return new CodedError(
    'E_INVALID_INPUT',
    `a record of /ipns/${address} has the highest possible sequence number, so no newer record can be published`,
    { hint: `publish under another key: ${kairos('name publish … --key FILE')}` },
  )
}
