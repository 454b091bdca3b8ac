import type { Libp2p } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import type { Service } from '../../../base/host/service.ts'
import { ticker, type Scheduled } from '../../../base/host/task.ts'

const LOOK_EVERY_MS = 500
const DIAL_TIMEOUT_MS = 10_000
/** A member is redialled quickly at first, and more slowly once it has been missing for RECENT_MS. */
const RETRY_SOON_MS = 1_000
const RETRY_AFTER_MS = 5_000
const RECENT_MS = 15_000

export interface MemberDialerInit extends Scheduled {
  libp2p: Pick<Libp2p, 'getPeers' | 'dial'>
  /** Peer ids of the other members, as the agreed state has them. */
  members: () => string[]
}

/**
 * Keeps all members of a cell connected to each other. Members that joined through the same node know only that node,
 * and could not elect a leader if it failed. The owner must call `resume` when the members change or a peer disconnects.
 */
export function createMemberDialer({ libp2p, members, scheduler }: MemberDialerInit): Service & { resume(): void } {
  const abort = new AbortController()
  const absences = new Map<string, { since: number; triedAt: number }>()
  const task = ticker({ scheduler }, 'dial members', LOOK_EVERY_MS, look, () => absences.size > 0)

  function look(): void {
    const now = performance.now()
    const connected = new Set(libp2p.getPeers().map(String))
    const missing = members().filter((peerId) => !connected.has(peerId))
    for (const peerId of absences.keys()) if (!missing.includes(peerId)) absences.delete(peerId)
    for (const peerId of missing) {
      const { since, triedAt } = absences.get(peerId) ?? { since: now, triedAt: -Infinity }
      if (now - triedAt < (now - since < RECENT_MS ? RETRY_SOON_MS : RETRY_AFTER_MS)) continue
      absences.set(peerId, { since, triedAt: now })
      const signal = anySignal([abort.signal, AbortSignal.timeout(DIAL_TIMEOUT_MS)])
      libp2p.dial(peerIdFromString(peerId), { signal }).catch(() => undefined)
    }
  }

  return {
    name: 'acquaintance',
    start: async () => task.start(),
    resume: () => task.resume(),
    stop: async () => {
      await task.stop()
      abort.abort()
    },
  }
}
