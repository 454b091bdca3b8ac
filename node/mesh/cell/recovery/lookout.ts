// A new generation beside a member that still runs would be a second history of the cell, so the members are sought first.
import { existsSync } from 'node:fs'
import { isLeftBehind, members, type Tree } from '../../../../consensus/cell-state/index.ts'
import { founderOf, type Genesis } from '../../../../protocols/admission/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { someOf } from '../../../base/cli/text.ts'
import { openDatabase, VERSION_WITH_PARTS, type Database } from '../../../base/storage/database.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { PeerMemory } from '../../network/index.ts'
import { certifiedName } from '../members/membership-queries.ts'
import type { NamedNode } from './recovery-plan.ts'

/** A member that was silent is not dialled again within this time. */
const SILENCE_COUNTS_MS = 60_000

/** Dials the full nodes of a cell from a process that is no member of it. */
export class Lookout {
  readonly #genesis: Genesis
  readonly #signal: AbortSignal
  readonly #names = new Map<string, string>()
  readonly #addresses = new Map<string, Set<string>>()
  readonly #silentAt = new Map<string, number>()
  readonly #excused: readonly string[]

  /** @param excused - the peer ids of the members that may answer, such as stolen ones */
  constructor(genesis: Genesis, signal: AbortSignal, excused: readonly string[] = []) {
    this.#genesis = genesis
    this.#signal = signal
    this.#excused = excused
  }

  /** Adds the members of a state, including those that an earlier generation has left behind. */
  addMembers(tree: Tree): void {
    for (const { peerId, status } of members(tree))
      if (status !== 'removed' || isLeftBehind(tree, peerId))
        this.#names.set(peerId, certifiedName(tree, peerId) || (founderOf(this.#genesis, peerId)?.name ?? peerId))
  }

  /** @param addresses - each ends with `/p2p/PEER`, unless `peerId` is given */
  addAddresses(addresses: readonly string[], peerId?: string): void {
    for (const address of addresses) {
      const owner = peerId ?? /\/p2p\/(\w+)$/.exec(address)?.[1]
      if (owner !== undefined) this.#addresses.getOrInsert(owner, new Set()).add(address)
    }
  }

  /** @param network - the rows that a node's network has stored */
  async addRemembered(network: Pick<Sublevel, 'get'>): Promise<void> {
    const memory = new PeerMemory({ get: (key) => network.get(key), put: async () => undefined })
    await memory.load()
    for (const { peerId, addresses } of memory.all()) this.addAddresses(addresses, peerId)
  }

  /** Adds the addresses in the main database of a stopped node. */
  async addStored(directory: string): Promise<void> {
    if (!existsSync(directory)) return
    let database: Database | undefined
    try {
      database = await openDatabase(directory, { onFatal: () => undefined, newestVersion: VERSION_WITH_PARTS })
      await this.addRemembered(database.sublevel('network'))
    } catch (error) {
      // Damage may be the reason for the recovery, so it must not prevent it.
      if (!(error instanceof CodedError)) throw error
    } finally {
      await database?.close()
    }
  }

  /** Returns the members that prove their keys at a known address now. */
  async findLiving(): Promise<NamedNode[]> {
    const isDue = (peerId: string): boolean =>
      this.#addresses.has(peerId) &&
      !this.#excused.includes(peerId) &&
      performance.now() - (this.#silentAt.get(peerId) ?? -Infinity) > SILENCE_COUNTS_MS
    const sought = [...this.#names].flatMap(([peerId, name]) => (isDue(peerId) ? { peerId, name } : []))
    if (sought.length === 0) return []
    const { answers } = await import('./answers.ts')
    const found = await Promise.all(
      sought.map(({ peerId }) => answers(peerId, [...this.#addresses.get(peerId)!], this.#signal)),
    )
    for (const [at, { peerId }] of sought.entries()) if (!found[at]) this.#silentAt.set(peerId, performance.now())
    return sought.filter((_, at) => found[at])
  }

  /** @throws {CodedError} E_RECOVERY_REFUSED */
  async requireSilence(cause: 'recover' | 'restore'): Promise<void> {
    refuseBesideLiving(await this.findLiving(), cause)
  }
}

const HINTS = {
  recover: `nothing was changed. Run ${kairos('recover')}, which asks them whether the cell still works, and name a node that is in the wrong hands with --stolen`,
  restore: `nothing was changed. To try the backup out, run ${kairos('restore FILE --try')}. To replace a machine, let the new one join with a ticket. To take the cell back on purpose, first stop all its full nodes. If a node is in the wrong hands, run ${kairos('recover --backup FILE --stolen NAME')}`,
}

/** @throws {CodedError} E_RECOVERY_REFUSED unless `living` is empty */
export function refuseBesideLiving(living: readonly NamedNode[], cause: keyof typeof HINTS): void {
  if (living.length === 0) return
  const [what, names] = [cause === 'restore' ? 'restore' : 'recovery', someOf(living.map(({ name }) => name))]
  throw new CodedError(
    'E_RECOVERY_REFUSED',
    `these members of the cell still run, so a ${what} here would split it: ${names}`,
    { hint: HINTS[cause] },
  )
}
