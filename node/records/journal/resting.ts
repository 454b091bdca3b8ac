import type { Network } from '../../mesh/network/index.ts'
import type { JournalStore } from './store.ts'

const HEAD = 'journal'
/** A journal that grows more often than this is polled, which then costs less than the announcements would. */
const REST_AFTER_MS = 30_000

type Rooted = Pick<JournalStore, 'root'>

const formatRoot = (store: Rooted): string => Buffer.from(store.root()).toString('base64', 0, 12)

/**
 * Announces the root of a journal that has stopped growing in the node's status, so that the cell need not poll it. The next
 * entry withdraws that at once, so it is copied as soon as any other.
 */
export class RestAnnouncer {
  readonly #network: Pick<Network, 'ownHeads' | 'refreshStatus' | 'isLarge'>
  #timer: NodeJS.Timeout | undefined

  constructor(network: Pick<Network, 'ownHeads' | 'refreshStatus' | 'isLarge'>) {
    this.#network = network
  }

  noteWritten(store: Rooted): void {
    const network = this.#network
    this.stop()
    if (network.ownHeads.delete(HEAD)) network.refreshStatus()
    // In a large mesh, each withdrawal would go to a thousand peers.
    if (!network.isLarge)
      this.#timer = setTimeout(() => network.ownHeads.set(HEAD, formatRoot(store)), REST_AFTER_MS).unref()
  }

  stop(): void {
    clearTimeout(this.#timer)
  }
}

/** Whether a peer's status says that its journal rests at the end of this node's copy. */
export function restsAt(
  heads: Readonly<Record<string, string>> | undefined,
  findCopy: () => Rooted | undefined,
): boolean {
  const copy = heads?.[HEAD] === undefined ? undefined : findCopy()
  return copy !== undefined && heads?.[HEAD] === formatRoot(copy)
}
