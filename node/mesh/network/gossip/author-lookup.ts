import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { Service } from '../../../base/host/service.ts'

/** Dials under way at once, and authors remembered as tried. */
const MAX_DIALS = 4
const MAX_REMEMBERED = 1024
const RETRY_AFTER_MS = 30_000
/** A node that has just arrived may not have a relay reservation yet. */
const RETRY_FAILED_MS = 5_000
const DIAL_TIMEOUT_MS = 10_000

export interface AuthorLookup extends Service {
  /** Asks for proof of membership of a peer that we only heard of. Cheap to call for each message. */
  ask(peerId: string): void
}

/**
 * A gossip author need not be a neighbour, but its messages count only once its certificate is known. The author is
 * therefore dialled once, through the DHT. Admission shows the certificate, and the connection may then close.
 */
export function createAuthorLookup(connect: (peerId: string, signal: AbortSignal) => Promise<unknown>): AuthorLookup {
  const triedAt = new BoundedMap<string, number>(MAX_REMEMBERED)
  const abort = new AbortController()
  let dialling = 0

  function ask(peerId: string): void {
    const now = performance.now()
    const last = triedAt.get(peerId)
    if (abort.signal.aborted || dialling >= MAX_DIALS) return
    if (last !== undefined && now - last < RETRY_AFTER_MS) return
    triedAt.renew(peerId, now)
    dialling++
    const signal = anySignal([abort.signal, AbortSignal.timeout(DIAL_TIMEOUT_MS)])
    void Promise.resolve()
      .then(() => connect(peerId, signal))
      .catch(() => triedAt.has(peerId) && triedAt.set(peerId, performance.now() - RETRY_AFTER_MS + RETRY_FAILED_MS))
      .finally(() => dialling--)
  }

  return {
    name: 'introductions',
    ask,
    start: async () => undefined,
    stop: async () => abort.abort(),
  }
}
