/** Knows which nodes of folders run a release before 0.5.0, also while they are away. */
import { rest } from '../../../../protocols/shared/pause.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { hasOlderFolders } from '../../../base/host/version.ts'

const CONTACT_MS = 2000
const CONTACT_AGAIN_MS = 30_000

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
    if (peerId === this.#node.membership.self.peerId) return 'current'
    if (!this.#followed.has(peerId)) this.#followed.set(peerId, -Infinity)
    const store = this.#node.store('folder-releases')
    const stored = store.getSync(peerId)?.[0]
    const status = this.#node.network.status(peerId)
    if (status === undefined) return stored === undefined ? 'unknown' : stored === 1 ? 'current' : 'older'
    const isCurrent = !hasOlderFolders(status)
    // A failed write is repeated at the next look.
    if (stored !== Number(isCurrent)) store.put(peerId, Uint8Array.of(Number(isCurrent))).catch(() => undefined)
    return isCurrent ? 'current' : 'older'
  }

  older(peerIds: readonly string[]): string[] {
    return peerIds.filter((peerId) => this.of(peerId) === 'older')
  }

  /** Two devices need not be connected, so this briefly dials those that are not known to be upgraded. */
  async contact(peerIds: readonly string[], ended: AbortSignal, againMs = CONTACT_AGAIN_MS): Promise<void> {
    const { network } = this.#node
    const signal = AbortSignal.any([ended, AbortSignal.timeout(CONTACT_MS)])
    const dial = async (peerId: string): Promise<void> => {
      if (this.of(peerId) === 'current' || network.status(peerId) !== undefined) return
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
