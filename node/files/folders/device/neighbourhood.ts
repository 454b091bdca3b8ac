/** Connects the folders of this device to the other devices, without their home cells. */
import { DIRECT_SYNC, type DirectRequest } from '../../../../protocols/direct-sync/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { callPeer, serveCalls } from '../../../../protocols/shared/call.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isUnsupported, openStream } from '../../../../protocols/shared/open-stream.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { namesOf } from '../../../mesh/cell/index.ts'
import type { FolderSync, Neighbours } from '../sync/ports.ts'
import { LanSearch } from './lan-search.ts'

const DIAL_MS = 10_000
/** Each round asks for a dial, and rounds can follow each other quickly. */
const REDIAL_MS = 5000

interface Synced {
  record: { id: string; lists: string[] }
  isRunning: boolean
  sync: FolderSync
}

export class Neighbourhood {
  readonly #node: NodeContext
  readonly #folders: ReadonlySet<Synced>
  readonly #stop = new AbortController()
  readonly #lan: LanSearch
  /** The devices that each folder looks for on the local network, by the folder's id. */
  readonly #sought = new Map<string, readonly string[]>()
  /** No dial of a device begins before this time. */
  readonly #dialMs = new Map<string, number>()

  constructor(node: NodeContext, folders: ReadonlySet<Synced>) {
    this.#node = node
    this.#folders = folders
    this.#lan = new LanSearch(node, (peerId) => this.#sought.values().some((sought) => sought.includes(peerId)))
  }

  async start(): Promise<void> {
    const { network } = this.#node
    network.events.on('connected', this.#onConnected)
    await serveCalls(
      network.libp2p,
      DIRECT_SYNC,
      (request, peer) => this.#answer(request, `${peer}`),
      this.#stop.signal,
    )
  }

  async stop(): Promise<void> {
    const { network } = this.#node
    this.#stop.abort(new CodedError('E_STOPPING', 'the node is stopping'))
    network.events.off('connected', this.#onConnected)
    await Promise.all([this.#lan.turn(false), network.libp2p.unhandle(DIRECT_SYNC.id)])
  }

  of(record: Synced['record']): Neighbours {
    const node = this.#node
    return {
      self: node.membership.self.peerId,
      folderId: record.id,
      newestList: () => record.lists.at(-1),
      nameOf: (peerId) => namesOf(node)(peerId),
      isConnected: (peerId) => this.#isConnected(peerId),
      seek: (peerIds, onLan) => this.#seek(record.id, peerIds, onLan),
      call: async (peerId, request, maxBytes, signal) => {
        // This device takes the files that it asks for, so the other one needs the same right as a caller.
        requireRight(node.membership.limitOf(peerId), ['folder.sync'], record.id)
        return callPeer((opening) => this.#open(peerId, opening), DIRECT_SYNC, request, { signal, maxBytes })
      },
    }
  }

  readonly #onConnected = ({ peerId }: { peerId: string }): void => {
    for (const { sync } of this.#running()) sync.meet(peerId)
  }

  /** A folder that could not start has no loop. */
  #running(): Synced[] {
    return [...this.#folders].filter((folder) => folder.isRunning)
  }

  async #answer(request: DirectRequest, peerId: string): Promise<Uint8Array> {
    requireRight(this.#node.membership.limitOf(peerId), ['folder.sync'], request.id)
    const folder = this.#running().find(({ record }) => record.id === request.id)
    if (folder === undefined) throw new CodedError('E_FOLDER_DENIED', 'it does not sync the folder with this device')
    return folder.sync.answer(request, peerId)
  }

  #isConnected(peerId: string): boolean {
    return this.#node.network.libp2p.getConnections(memberId(peerId)).length > 0
  }

  async #open(peerId: string, signal: AbortSignal) {
    const { network } = this.#node
    if (!this.#isConnected(peerId)) await network.connect(peerId, signal).catch(() => undefined)
    return openStream(network.libp2p, memberId(peerId), DIRECT_SYNC.id, { signal }).catch((cause: unknown) => {
      if (!isUnsupported(cause)) throw cause
      throw new CodedError('E_FOLDER_DENIED', 'it is a phone, or syncs no folder', { cause })
    })
  }

  #seek(id: string, peerIds: readonly string[], onLan: boolean): void {
    if (onLan && peerIds.length > 0) this.#sought.set(id, peerIds)
    else this.#sought.delete(id)
    void this.#lan.turn(this.#sought.size > 0 && !this.#stop.signal.aborted)
    for (const peerId of peerIds) {
      if (this.#isConnected(peerId) || performance.now() < (this.#dialMs.get(peerId) ?? 0)) continue
      this.#dialMs.set(peerId, Infinity)
      void this.#node.network
        .connect(peerId, anySignal([this.#stop.signal, AbortSignal.timeout(DIAL_MS)]))
        .catch(() => undefined)
        .then(() => this.#dialMs.set(peerId, performance.now() + REDIAL_MS))
    }
  }
}
