/** Connects the folders of this device to the other devices, without their home cells. */
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { isUnsupported } from '../../../../../protocols/shared/open-stream.ts'
import { memberId } from '../../../../../protocols/shared/peer-id.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { requireRight } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { servePeer } from '../../../../base/http/peer-route.ts'
import type { Handler } from '../../../../base/http/serve.ts'
import { callNode } from '../../../../mesh/calls/index.ts'
import { namesOf } from '../../../../mesh/cell/index.ts'
import { listOffers, readSlice } from '../peer-routes.ts'
import { PAGE_SILENCE_MS, type DirectAnswer, type DirectRequest } from '../sync/direct/schemas.ts'
import type { FolderSync, Neighbours } from '../sync/ports.ts'
import { LanSearch } from './lan-search.ts'

const DIAL_MS = 10_000
/** Each round asks for a dial, and rounds can follow each other quickly. */
const REDIAL_MS = 5000
/** All folders together make half as many calls of a route as another device answers at once. */
const CALLS_AT_ONCE = 16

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
  /** The calls wait here for their turn, by route and device. */
  readonly #turns = new Map<string, Semaphore>()

  constructor(node: NodeContext, folders: ReadonlySet<Synced>) {
    this.#node = node
    this.#folders = folders
    this.#lan = new LanSearch(node, (peerId) => this.#sought.values().some((sought) => sought.includes(peerId)))
  }

  start(): void {
    this.#node.network.events.on('connected', this.#onConnected)
  }

  handlers(): Handler[] {
    return [
      servePeer(listOffers, ({ params }, { peerId }) => this.#answer({ op: 'offers', ...params }, peerId)),
      servePeer(readSlice, ({ params }, { peerId }) => this.#answer({ op: 'read', ...params }, peerId)),
    ]
  }

  async stop(): Promise<void> {
    const { network } = this.#node
    this.#stop.abort(new CodedError('E_STOPPING', 'the node is stopping'))
    network.events.off('connected', this.#onConnected)
    await this.#lan.turn(false)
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
      call: async (peerId, request, signal) => {
        // This device takes the files that it asks for, so the other one needs the same right as a caller.
        requireRight(node.membership.limitOf(peerId), ['folder.sync'], record.id)
        return (await this.#call(peerId, request, signal)) as never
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

  async #answer<R extends DirectRequest>(request: R, peerId: string): Promise<DirectAnswer<R>> {
    requireRight(this.#node.membership.limitOf(peerId), ['folder.sync'], request.id)
    const folder = this.#running().find(({ record }) => record.id === request.id)
    if (folder === undefined) throw new CodedError('E_FOLDER_DENIED', 'it does not sync the folder with this device')
    return folder.sync.answer(request, peerId) as Promise<DirectAnswer<R>>
  }

  #isConnected(peerId: string): boolean {
    return this.#node.network.libp2p.getConnections(memberId(peerId)).length > 0
  }

  #call(peerId: string, { op, ...params }: DirectRequest, signal: AbortSignal): Promise<unknown> {
    const [route, openMs] = op === 'read' ? [readSlice, DIAL_MS] : [listOffers, PAGE_SILENCE_MS]
    const key = `${op} ${peerId}`
    if (!this.#turns.has(key)) this.#turns.set(key, new Semaphore(CALLS_AT_ONCE))
    const call = () => callNode(this.#node, peerId, route, params, { signal, openMs })
    return this.#turns
      .get(key)!
      .run(call, signal)
      .catch((error: Error) => {
        if (codeOf(error) !== 'E_NOT_IN_ROLE' && !isUnsupported(error.cause)) throw error
        throw new CodedError('E_FOLDER_DENIED', 'it is a phone, or syncs no folder', { cause: error })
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
