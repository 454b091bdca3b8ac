import { setTimeout as delay } from 'node:timers/promises'
import { MAX_OPERATIONS, prefixRange } from '../../../../../consensus/kv/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { counted, humanSize, printable } from '../../../../base/cli/text.ts'
import { isLease, type Entry, type Item, type KeyStore, type Lease, type Source } from './types.ts'

const PAGE_BYTES = 4_194_304
const MAX_PAGE = 2000
const BATCH_BYTES = 524_288
/** A holder renews a short lease, and needs time to reach the new store. */
const GRACE_SECONDS = 300
const PASSING = ['E_NO_QUORUM', 'E_OUTCOME_UNKNOWN', 'E_CELL_BUSY']
const TRIES = 5

export interface Tally {
  keys: number
  leases: number
  /** Keys that were left out because their lease or their time had ended. */
  expired: number
}

/** Every call of a copy can be repeated, so the copy outlasts an election. */
async function patiently<T>(call: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await call()
    } catch (error) {
      if (tries === TRIES || !PASSING.includes(codeOf(error))) throw error
      await delay(200 * tries)
    }
  }
}

function rangeOf(prefix: Buffer): [from: Buffer, end: Buffer] {
  if (prefix.length === 0) return [Buffer.of(0), prefix]
  return [prefix, Buffer.from(prefixRange(prefix).rangeEnd!)]
}

export async function revisionOf(store: KeyStore, prefix: Buffer): Promise<number> {
  return (await patiently(() => store.page(...rangeOf(prefix), 1))).revision
}

/** The size of a page follows the size of the values. */
async function* entriesAt(store: KeyStore, prefix: Buffer, revision: number): AsyncGenerator<Entry> {
  const [start, end] = rangeOf(prefix)
  for (let [from, limit, more] = [start, 8, true]; more;) {
    const page = await patiently(() => store.page(from, end, limit, revision)).catch((error: unknown) => {
      if (codeOf(error) === 'E_KV_TOO_LARGE' && limit > 1) return undefined
      if (codeOf(error) !== 'E_KV_COMPACTED') throw error
      throw new CodedError('E_KV_COMPACTED', `${store.name} discarded revision ${revision} while it was being read`, {
        hint: 'stop the programs that write or compact, and try again',
      })
    })
    if (page === undefined) {
      limit = Math.ceil(limit / 8)
      continue
    }
    yield* page.entries
    const bytes = page.entries.reduce((sum, { key, value }) => sum + key.length + value.length, 1)
    limit = Math.min(MAX_PAGE, 4 * limit, Math.ceil((limit * PAGE_BYTES) / bytes))
    more = page.more
    if (more) from = Buffer.concat([page.entries.at(-1)!.key, Buffer.of(0)])
  }
}

/** Leases have no history. A lease that has ended since the revision is left out, and `living` then drops its keys. */
export async function storeSource(store: KeyStore, prefix: Buffer): Promise<Source> {
  const revision = await revisionOf(store, prefix)
  async function* items(): AsyncGenerator<Item> {
    const seen = new Set<string>()
    for await (const entry of entriesAt(store, prefix, revision)) {
      const { lease: id } = entry
      if (id !== undefined && !seen.has(id)) {
        seen.add(id)
        const lease = await patiently(() => store.lease(id))
        if (lease !== undefined) yield lease
      }
      yield entry
    }
  }
  return { revision, items }
}

/** Yields and counts the keys under a prefix that have not expired, with their leases. */
export async function* living(source: Source, prefix: Buffer, tally: Tally): AsyncGenerator<Item> {
  /** A lease is null once it has been yielded. */
  const leases = new Map<string, Lease | null>()
  for await (const item of source.items()) {
    if (isLease(item)) leases.set(item.id, item)
    if (isLease(item) || !item.key.subarray(0, prefix.length).equals(prefix)) continue
    const lease = item.lease === undefined ? null : leases.get(item.lease)
    if (lease === undefined || (item.expires ?? Infinity) <= Date.now()) {
      tally.expired++
      continue
    }
    if (lease !== null) {
      leases.set(lease.id, null)
      tally.leases++
      yield lease
    }
    tally.keys++
    yield item
  }
}

export const emptyTally = (): Tally => ({ keys: 0, leases: 0, expired: 0 })
const nameOf = ({ key }: Entry): string => printable(key.toString('utf8', 0, 200))

/** Finds what would stop the copy before anything is written. Both sides are sorted, so one pass compares them. */
async function check(source: Source, target: KeyStore, prefix: Buffer, mayOverwrite: boolean): Promise<void> {
  const present = entriesAt(target, prefix, await revisionOf(target, prefix))
  let other = mayOverwrite ? undefined : ((await present.next()).value as Entry | undefined)
  for await (const item of living(source, prefix, emptyTally())) {
    if (isLease(item)) continue
    const obstacle = target.obstacle?.(item)
    if (obstacle !== undefined)
      throw new CodedError('E_KV_TOO_LARGE', `the key ${nameOf(item)} does not fit: ${obstacle}; nothing was copied`, {
        hint: 'delete the key in the source, or choose other keys with --prefix',
      })
    while (other !== undefined && other.key.compare(item.key) < 0) other = (await present.next()).value
    if (other?.key.equals(item.key) && !other.value.equals(item.value))
      throw new CodedError('E_KV_CHANGED', `${target.name} has another value for ${nameOf(item)}; nothing was copied`, {
        hint: 'add --overwrite to replace such values',
      })
  }
}

/** etcd does not tell its limit in advance. A cell gives its own advice. */
function tooLarge(entry: Entry, { code, message, hint }: CodedError): CodedError {
  return new CodedError(code, `the key ${nameOf(entry)} (${humanSize(entry.value.length)}) does not fit: ${message}`, {
    hint: hint ?? 'raise etcd’s --max-request-bytes, or delete the key in the source',
  })
}

/** @returns the number of keys that were left out because their lease has ended in the target */
async function write(target: KeyStore, batch: readonly Entry[]): Promise<number> {
  try {
    if (batch.length > 0) await patiently(() => target.put(batch))
    return 0
  } catch (error) {
    if (codeOf(error) === 'E_KV_TOO_LARGE' && batch.length === 1) throw tooLarge(batch[0]!, error as CodedError)
    if (codeOf(error) !== 'E_KV_LEASE_NOT_FOUND') throw error
    if (batch.length === 1) return 1
    let expired = 0
    for (const entry of batch) expired += await write(target, [entry])
    return expired
  }
}

async function grant(target: KeyStore, { id, ttl, grantedTtl }: Lease): Promise<void> {
  await patiently(() => target.grant(id, Math.max(1, ttl, Math.min(grantedTtl, GRACE_SECONDS)))).catch((error) => {
    if (codeOf(error) !== 'E_KV_LEASE_EXISTS') throw error
  })
}

/** Clients must never see the revision go back, so the target is moved past the revision of the source. */
export async function advance(target: KeyStore, prefix: Buffer, revision: number): Promise<void> {
  if (target.advance === undefined || (await revisionOf(target, prefix)) >= revision) return
  await patiently(() => target.advance!(revision)).catch((error: unknown) => {
    // The caller may write only some keys. The copy goes on, and ends with a warning.
    if (codeOf(error) !== 'E_FORBIDDEN') throw error
  })
}

export async function copy(source: Source, target: KeyStore, prefix: Buffer, mayOverwrite: boolean): Promise<Tally> {
  await check(source, target, prefix, mayOverwrite)
  await advance(target, prefix, source.revision)
  const tally = emptyTally()
  const batch: Entry[] = []
  let [bytes, written] = [0, 0]
  const flush = async (): Promise<void> => {
    const expired = await write(target, batch)
    written += batch.splice(0).length - expired
    tally.expired += expired
    bytes = 0
  }
  try {
    for await (const item of living(source, prefix, tally)) {
      if (isLease(item)) await grant(target, item)
      else {
        const size = item.key.length + item.value.length
        if (batch.length === MAX_OPERATIONS || bytes + size > BATCH_BYTES) await flush()
        batch.push(item)
        bytes += size
      }
    }
    await flush()
  } catch (cause) {
    if (!(cause instanceof CodedError)) throw cause
    const message = `the copy is incomplete, it stopped after ${counted(written, 'key')}: ${messageOf(cause)}`
    const hint = [cause.hint, 'run the same command again to complete the copy'].filter(Boolean).join('; then ')
    throw new CodedError(cause.code, message, { hint, cause })
  }
  return { ...tally, keys: written }
}
