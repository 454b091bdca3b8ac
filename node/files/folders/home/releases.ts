/** Knows which release each node of a folder runs, also while they are away. */
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { hasOlderFolders } from '../../../base/host/version.ts'

const CONTACT_MS = 2000
const CONTACT_AGAIN_MS = 30_000

/** What a node's folder code can do, as far as it is known. */
export const LEVEL = { unknown: 0, 'before 0.5.0': 1, '0.5.0': 2, '0.6.0': 3 }

function levelIn(status: Parameters<typeof hasOlderFolders>[0]): number {
  if (status === undefined) return LEVEL.unknown
  if (hasOlderFolders(status)) return LEVEL['before 0.5.0']
  return Number(status.heads['folders']) >= LEVEL['0.6.0'] ? LEVEL['0.6.0'] : LEVEL['0.5.0']
}

export const WHY_UPGRADE =
  'releases before 0.5.0 can delete files or undo edits when a folder is shared during an upload, and keep no trash'

export const namesOf = ({ membership }: NodeContext, peerIds: readonly string[]): string =>
  peerIds.map((peerId) => membership.member(peerId)?.name ?? peerId).join(', ')

export class Releases {
  readonly #node: NodeContext
  /** The nodes that were asked about, and when each was last dialled. */
  readonly #followed = new Map<string, number>()

  constructor(node: NodeContext) {
    this.#node = node
  }

  readonly onStatus = ({ peerId }: { peerId: string }): void => void (this.#followed.has(peerId) && this.of(peerId))

  of(peerId: string): 'older' | 'current' | 'unknown' {
    const level = this.levelOf(peerId)
    return level === LEVEL.unknown ? 'unknown' : level < LEVEL['0.5.0'] ? 'older' : 'current'
  }

  levelOf(peerId: string): number {
    if (peerId === this.#node.membership.self.peerId) return LEVEL['0.6.0']
    if (!this.#followed.has(peerId)) this.#followed.set(peerId, -Infinity)
    const store = this.#node.store('folder-releases')
    // Release 0.5.0 reads and writes only the first byte, which says whether the node has that release.
    const [isCurrent, stored = isCurrent === undefined ? LEVEL.unknown : isCurrent + 1] = store.getSync(peerId) ?? []
    const level = levelIn(this.#node.network.status(peerId))
    if (level === LEVEL.unknown || level === stored) return stored
    // A failed write is repeated at the next look.
    store.put(peerId, Uint8Array.of(Number(level >= LEVEL['0.5.0']), level)).catch(() => undefined)
    return level
  }

  older(peerIds: readonly string[]): string[] {
    return peerIds.filter((peerId) => this.of(peerId) === 'older')
  }

  /** Two devices need not be connected, so this briefly dials those that are not known to be upgraded. */
  async contact(
    peerIds: readonly string[],
    ended: AbortSignal,
    againMs = CONTACT_AGAIN_MS,
    wanted = LEVEL['0.5.0'],
  ): Promise<void> {
    const { network } = this.#node
    const signal = anySignal([ended, AbortSignal.timeout(CONTACT_MS)])
    const dial = async (peerId: string): Promise<void> => {
      if (this.levelOf(peerId) >= wanted || network.status(peerId) !== undefined) return
      if (performance.now() - this.#followed.get(peerId)! < againMs) return
      this.#followed.set(peerId, performance.now())
      await network.connect(peerId, signal)
      while (network.status(peerId) === undefined && !signal.aborted) await rest(20, signal)
    }
    await Promise.allSettled(peerIds.map(dial))
  }

  check(id: string, devices: readonly string[]): Finding[] {
    const names = namesOf(this.#node, this.older(devices))
    const message = `folder ${id.slice(0, 12)} has older devices (${names}): ${WHY_UPGRADE}`
    return names === '' ? [] : [warning('folder devices', message, `upgrade ${names} to 0.5.0 or later`)]
  }
}
