import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { EventLog } from '../../../base/host/events.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { ownWork, type Asker } from '../../../base/http/caller.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { agreedNames } from '../../pins/index.ts'
import { addressOf, keyIn } from './address.ts'
import { imports, nameImport, nameImportEnd, type Import } from './commands.ts'
import { refuseUnknownAddress, type IpnsResolver } from './resolver.ts'

/** The precision of `seen`. It is coarse because each update is an entry in the cell's log. */
const SEEN_MS = 3_600_000
/** What a record says may lead through blocks that nobody has: the other names do not wait for them. */
const LONGEST_STEP_MS = 10_000

/** Names of the cell that follow IPNS names of others. */
export class IpnsImporter {
  readonly #now: () => number
  readonly #cell: CellState
  readonly #self: string
  readonly #resolver: IpnsResolver
  readonly #events: Pick<EventLog, 'publish'>
  readonly #log: Log

  constructor(
    cell: CellState,
    self: string,
    resolver: IpnsResolver,
    events: Pick<EventLog, 'publish'>,
    log: Log,
    now = machineTime,
  ) {
    this.#now = now
    this.#cell = cell
    this.#self = self
    this.#resolver = resolver
    this.#events = events
    this.#log = log
  }

  async run(signal: AbortSignal, longestMs = LONGEST_STEP_MS): Promise<void> {
    if (!this.#cell.isLeader) return
    for (const [name, known] of imports.entries(this.#cell.tree)) {
      try {
        await this.#step(name, known, anySignal([signal, AbortSignal.timeout(longestMs)]))
      } catch (error) {
        signal.throwIfAborted()
        this.#log.debug('an imported name was not found', { name, code: codeOf(error), reason: messageOf(error) })
      }
    }
  }

  async #step(name: string, { address, cid, sequence, seen }: Import, signal: AbortSignal): Promise<void> {
    // Somebody has set or removed the name.
    if (this.#cidOf(name) !== cid) return this.end(name)
    const record = await this.#resolver.find(keyIn(address), signal)
    // The nodes that had the newest record may be gone, while older records remain.
    if (record === undefined || record.sequence < BigInt(sequence)) return
    const isNews = record.sequence > BigInt(sequence) || this.#now() - seen > SEEN_MS
    if (isNews) await this.import(name, address, cid, ownWork(signal))
  }

  /** As `import`, whatever the name stands for now. The leader's renewal of the same import is no conflict. */
  async follow(name: string, address: string, asker: Asker): Promise<{ cid: string; was: string | null }> {
    await this.#cell.read()
    const was = this.#cidOf(name)
    const { cid } = await this.import(name, address, was, asker).catch((error: unknown) => {
      const now = imports.get(this.#cell.tree, name)
      if (codeOf(error) !== 'E_NAME_CHANGED' || now?.address !== address) throw error
      return this.import(name, address, now.cid, asker)
    })
    return { cid, was }
  }

  #cidOf(name: string): string | null {
    return agreedNames.get(this.#cell.tree, name)?.[0]?.[0] ?? null
  }

  /**
   * @param was - what the name must stand for now, null for nothing
   * @throws {CodedError} E_IPNS_UNKNOWN, E_NAME_CHANGED, and those of content
   */
  async import(name: string, address: string, was: string | null, asker: Asker): Promise<Import> {
    const key = keyIn(address)
    const record = (await this.#resolver.find(key, asker.signal)) ?? refuseUnknownAddress(address)
    const cid = await this.#resolver.cid(record.value, asker)
    const sequence = record.sequence.toString()
    const by = this.#self
    await this.#cell.submit(requestOf(nameImport, { name, address: addressOf(key), cid, sequence, by, was }))
    const now = imports.get(this.#cell.tree, name)!
    if (was !== now.cid) this.#events.publish('name', { change: 'set', name, cid: now.cid, was, by })
    return now
  }

  async end(name: string): Promise<void> {
    await this.#cell.submit(requestOf(nameImportEnd, { name }))
  }
}
