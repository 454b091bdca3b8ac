import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { StretchData, StretchLabel } from '../../../../protocols/journal/stretches.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import type { Loss } from '../../../base/host/departure.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { DocumentOf, ParamsOf } from '../../../base/http/route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { readsEntries } from '../head-answer.ts'
import { listStretches, readStretch, readRemarks, takeJournals } from '../peer-routes.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'
import { createPart, findWriter, overlaps, type Part } from './parts.ts'
import type { Past } from './past.ts'
import { refuseStretch, Stretch } from './stretch.ts'

const ASK_MS = 5000
const MAX_ASKED = 8
/** These are a million entries, as many as a copy takes at once. */
const MAX_OF_WRITER = 512
const TAKE_MS = 20_000
const RETRY_MS = 600_000

type About = ParamsOf<typeof listStretches>['about']

export function serveStretches(exchange: () => Exchange): Handler[] {
  return [
    servePeer(listStretches, ({ params, signal }, { peerId }) =>
      exchange().answerList(peerIdFromString(peerId), params.about, signal),
    ),
    servePeer(readStretch, ({ params, signal }, { peerId }) =>
      exchange().answerRead(peerIdFromString(peerId), params.label, signal),
    ),
    servePeer(takeJournals, (_call, { peerId }) => exchange().take(peerIdFromString(peerId))),
  ]
}

/** Passes stretches between nodes, so that a journal which nobody writes any more outlives the disks that have it. */
export class Exchange {
  readonly #node: NodeContext
  readonly #past: Past
  readonly #stopped: AbortSignal
  readonly #answering = new Semaphore(2)
  /** When each journal's node is next asked for what it has, by origin. */
  readonly #dueAt = new Map<string, number>()
  readonly #taking = new Map<string, Promise<unknown>>()

  constructor(node: NodeContext, past: Past, stopped: AbortSignal) {
    this.#node = node
    this.#past = past
    this.#stopped = stopped
  }

  async stop(): Promise<void> {
    await Promise.allSettled([this.#past.ready, ...this.#taking.values()])
  }

  /** A full node gathers from each member of its cell once in a run, and again when that member begins a new journal. */
  gather(peer: PeerId, origin: string, sinceMs: number): void {
    const { network, membership, log } = this.#node
    if (network.isLarge || (this.#dueAt.get(origin) ?? 0) > performance.now()) return
    this.#dueAt.set(origin, Infinity)
    const isWanted = (part: Part): boolean =>
      part.times[1] >= sinceMs && (!part.isLive || findWriter(part) === membership.self.peerId)
    const taking = this.takeFrom(peer, isWanted).catch((error: unknown) => {
      this.#dueAt.set(origin, performance.now() + RETRY_MS)
      log.forComponent('kairos:journal').debug('earlier journals were not copied', { origin, reason: messageOf(error) })
    })
    this.#taking.set(
      origin,
      taking.finally(() => this.#taking.delete(origin)),
    )
  }

  async takeFrom(peer: PeerId, isWanted: (part: Part) => boolean = () => true): Promise<void> {
    const parts = await this.#list(peer, null, this.#stopped)
    const wanted = parts.filter(isWanted)
    const select = (all: Part[], peerId: string): Part[] => all.filter((part) => findWriter(part) === peerId)
    const room = Math.max(0, MAX_OF_WRITER - select(this.#past.archive.parts, `${peer}`).length)
    // Only a full node may pass on the journals of others, or any amount of its own.
    const few = [...select(wanted, this.#node.membership.self.peerId), ...select(wanted, `${peer}`).slice(0, room)]
    await this.#past.adopt(this.#isFellow(peer) ? wanted : few)
    await this.#past.takeRemarks(peer)
  }

  /** Copies the journals of a node that goes. If that is this node, another full node copies them. */
  async save(peerId: string, signal: AbortSignal): Promise<Loss[]> {
    const { membership } = this.#node
    try {
      if (peerId === membership.self.peerId) await this.#handOver(signal)
      else await unlessAborted(this.takeFrom(peerIdFromString(peerId)), signal)
      return []
    } catch (error) {
      signal.throwIfAborted()
      const name = membership.member(peerId)?.name ?? peerId
      const message = `no member has taken the journals of ${name}: ${messageOf(error)}`
      return [{ code: codeOf(error), message, remedy: 'try again' }]
    }
  }

  async #handOver(signal: AbortSignal): Promise<void> {
    let failure: unknown = new CodedError('E_PEER_UNREACHABLE', 'no other full node is connected')
    for (const peer of this.#node.network.libp2p.getPeers().filter((one) => this.#isFellow(one))) {
      try {
        // A node of 0.9.0 refuses this call, and would take the journals without the texts of their memories.
        if (await this.#past.hasRemarks()) await callNode(this.#node, peer, readRemarks, { keys: [] }, { signal })
        while (!(await callNode(this.#node, peer, takeJournals, {}, { signal }))) continue
        return
      } catch (error) {
        failure = error
      }
    }
    throw failure
  }

  /** Asks a node, the full nodes of this cell and the witnesses what they have of that node at some time. */
  async search(about: NonNullable<About>, signal: AbortSignal, mostOfPeer = MAX_ASKED): Promise<Part[]> {
    const { network, membership } = this.#node
    const rank = (peer: PeerId): number =>
      [`${peer}` === about.peerId, this.#isFellow(peer), membership.member(peer)?.role === 'witness'].indexOf(true)
    const peers = network.libp2p.getPeers().filter((peer) => rank(peer) >= 0)
    const asked = peers.sort((a, b) => rank(a) - rank(b)).slice(0, MAX_ASKED)
    const lists = await Promise.all(asked.map((peer) => this.#list(peer, about, signal).catch(() => undefined)))
    const isMeant = (part: Part, peer: PeerId): boolean =>
      findWriter(part) === about.peerId || (part.name === about.name && this.#isFellow(peer))
    return lists.flatMap((parts = [], at) => parts.filter((part) => isMeant(part, asked[at]!)).slice(-mostOfPeer))
  }

  /** Whether this is a light node that has neither a full node nor a witness of its cell to ask. */
  get isAlone(): boolean {
    const { network, membership } = this.#node
    const keepsCopies = (peer: PeerId): boolean => isOfCell(membership, peer, ['full', 'witness'])
    return membership.self.role === 'light' && !network.libp2p.getPeers().some(keepsCopies)
  }

  #isFellow(peer: PeerId): boolean {
    return isOfCell(this.#node.membership, peer, ['full'])
  }

  async #list(peer: PeerId, about: About, signal: AbortSignal): Promise<Part[]> {
    const until = about === null ? signal : anySignal([signal, AbortSignal.timeout(ASK_MS)])
    return (await callNode(this.#node, peer, listStretches, { about }, { signal: until })).map((label) =>
      createPart(label, async () => {
        const data = await callNode(this.#node, peer, readStretch, { label }, { signal })
        if (data.checkpoint === '' && !this.#isFellow(peer)) throw refuseStretch('is not signed')
        // Only a full node is believed about a name.
        const name = this.#isFellow(peer) ? data.name : (this.#node.membership.member(findWriter(data))?.name ?? '')
        return new Stretch({ ...data, name })
      }),
    )
  }

  answerList(peer: PeerId, about: About, signal: AbortSignal): Promise<DocumentOf<typeof listStretches>> {
    return this.#answering.run(async () => {
      signal.throwIfAborted()
      const offers = []
      for await (const { origin, name, from, to, times, isLive = false, rootAt } of this.#offer(peer, about, signal))
        offers.push({ origin, name, from, to, times, isLive, root: await rootAt(to) })
      return offers
    })
  }

  answerRead(peer: PeerId, { origin, from, to, times, root }: StretchLabel, signal: AbortSignal): Promise<StretchData> {
    return this.#answering.run(async () => {
      signal.throwIfAborted()
      for await (const part of this.#offer(peer, { peerId: findWriter({ origin }), times }, signal)) {
        if (part.origin !== origin || part.from > from || from >= to || to > part.to) continue
        if (!Buffer.compare(await part.rootAt(to), root)) return (await part.load(from, to)).data
      }
      throw new CodedError('E_JOURNAL_EMPTY', 'this node does not have that stretch')
    })
  }

  /** Everybody may read their own journals. Those of this node and its cell stay in the cell. */
  async *#offer(peer: PeerId, about: About, signal: AbortSignal): AsyncGenerator<Part> {
    const { membership } = this.#node
    const { self } = membership
    const isInside = readsEntries(self, membership.member(peer))
    const mayRead = (part: Part): boolean =>
      findWriter(part) === `${peer}` || (isInside && (self.role === 'full' || findWriter(part) === self.peerId))
    const isAll = about === null && self.role === 'full' && isInside
    const wanted = about
      ? [about]
      : [`${peer}`, self.peerId].map((peerId) => ({ peerId, times: [0, Infinity] as const }))
    for (const one of isAll ? [undefined] : wanted) yield* (await this.#past.listParts(one)).filter(mayRead)
    if (about === null || !isInside) return
    const pinned = await this.#past.listPinned(signal)
    yield* pinned.filter((part) => findWriter(part) === about.peerId && overlaps(part.times, about.times))
    if (!about.name || self.role !== 'full') return
    const known = [...(await this.#past.listJournals()), ...this.#past.archive.parts, ...pinned]
    const present = [about.peerId, self.peerId, ...this.#node.network.libp2p.getPeers().map(String)]
    for (const peerId of new Set(known.filter(({ name }) => name === about.name).map(findWriter)))
      if (!present.includes(peerId)) yield* this.#offer(peer, { peerId, times: about.times }, signal)
  }

  /** The work goes on after the wait. @returns whether it is done */
  async take(peer: PeerId): Promise<boolean> {
    if (this.#node.membership.self.role !== 'full')
      throw new CodedError('E_JOURNAL_STRANGER', 'only the full nodes of a cell hand journals over to each other')
    const [key, waited] = [`${peer}`, AbortSignal.timeout(TAKE_MS)]
    const taking = this.#taking.getOrInsertComputed(key, () =>
      this.takeFrom(peer).finally(() => this.#taking.delete(key)),
    )
    return unlessAborted(taking, waited).then(
      () => true,
      (error: unknown) => (waited.aborted ? false : Promise.reject(error)),
    )
  }
}
