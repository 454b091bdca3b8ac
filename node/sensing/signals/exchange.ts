import { codeOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import { ACCEPT, ignore, reject } from '../../../protocols/shared/verdict.ts'
import {
  DEFAULT_SIGNAL,
  cellSignalsTopic,
  MAX_SLOTS,
  signalsCodec,
  slotsFromBytes,
  slotsToBytes,
  tracksToBytes,
} from '../../../protocols/signals/index.ts'
import type { SignalNews, SignalsMessage } from '../../../protocols/signals/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { AuthorLookup, TopicSpec } from '../../mesh/network/index.ts'
import { mayBeSite, type LockStatus } from '../coherence/index.ts'
import { ListSender } from './audiences.ts'
import { signalsTopic } from './feature.ts'
import type { Identity } from './oscillators/peers.ts'
import type { OwnSignal } from './own-signal.ts'
import type { MeshReference } from './reference/reference.ts'
import { SITE_MS } from './reference/steady.ts'
import type { PeerSites } from './sites.ts'
import type { SlotEvent } from './types.ts'

export const TICK_MS = 1000
/** The pause between messages if no slot is due sooner. Recordings are also sent at this pace. */
const SLOW_MS = 10_000
/** With this many slots of each signal that does not feed the chain, the largest message still fits its limit. */
const NAMED_SLOTS = 32
const TRACKED_SLOTS = 29
const STRANGER_BUDGET = { ratePerSecond: 20, burst: 100 }
const MAX_CARRIERS = 1024

/**
 * Names an author whose slots this node keeps. The cell's state and the chain vouch for most authors, which spares
 * dialling them. A full node of another cell is shown by its peer id until this node has met it.
 */
export function authorIdentities({
  membership,
  chain,
  network,
}: NodeContext): (peerId: string) => Identity | undefined {
  let listed = { operators: [] as unknown, cells: new Map<string, string>() }
  return (peerId) => {
    const member = membership.recall(peerId)
    if (member !== undefined || !network.isLarge) return member && { name: member.name, cell: member.cell }
    const { operators } = chain.state
    if (listed.operators !== operators) {
      const pairs = operators.flatMap(({ cell, members }) => members.map((key) => [peerIdOf(key), cell] as const))
      listed = { operators, cells: new Map(pairs) }
    }
    const cell = listed.cells.get(peerId)
    return cell === undefined || membership.isRevoked(peerId, cell) ? undefined : { name: peerId, cell }
  }
}

export function authorNames(node: NodeContext): (peerId: string) => string | undefined {
  const identityOf = authorIdentities(node)
  return (peerId) => identityOf(peerId)?.name
}

export function hearSlots(
  node: NodeContext,
  peers: PeerSites,
  reference: MeshReference,
  authors: AuthorLookup,
): TopicSpec[] {
  const { meshId, self } = node.membership
  const nameOf = authorNames(node)
  const strangers = new TokenBuckets(MAX_CARRIERS)
  /** Gossip delivers a message in the same turn in which it was validated, or not at all. */
  let decoded: { data: Uint8Array; message: SignalsMessage } | undefined
  return [signalsTopic(meshId), cellSignalsTopic(meshId, self.cell)].map((topic) => ({
    topic,
    budget: { ratePerSecond: 4, burst: 16 },
    isPatient: true,
    validate({ author, carrier, data }) {
      const isMember = nameOf(author.toString()) !== undefined
      if (!isMember && !strangers.take(carrier.toString(), STRANGER_BUDGET, performance.now()))
        return ignore('E_REPORT_STRANGER')
      try {
        decoded = { data, message: signalsCodec.decode(data) }
        return ACCEPT
      } catch (error) {
        return reject(codeOf(error))
      }
    },
    deliver({ author, data }) {
      const peerId = author.toString()
      if (nameOf(peerId) === undefined) return void (node.network.isLarge || authors.ask(peerId))
      if (decoded?.data !== data || !reference.hears(peerId)) return
      const { message } = decoded
      peers.hear(peerId, message, topic !== signalsTopic(meshId))
      if (message.steady !== undefined) reference.view.hear(peerId, message.steady)
      // In a large mesh, the slots of single sites matter only when the next round begins.
      if (message.steady !== undefined || !node.network.isLarge) reference.changed()
    },
  }))
}

/** @returns the work of one tick, which sends a message if one is due */
export function sendSlots(
  node: NodeContext,
  own: ReadonlyMap<string, OwnSignal>,
  reference: MeshReference,
  authors: AuthorLookup,
): () => Promise<void> {
  const { meshId } = node.membership
  const topics = { mesh: signalsTopic(meshId), ofCell: (cell: string) => cellSignalsTopic(meshId, cell) }
  const sender = new ListSender<SignalNews>(node, topics, authors)
  let sent = { at: -Infinity, periodMs: SLOW_MS, states: '' }
  return async () => {
    const signals = [...own.values()]
    for (const signal of signals) signal.tick?.()
    const states = [...own].map(([name, { isStalled }]) => `${name} ${isStalled}`).join()
    // In a large mesh, slots wait for the next period.
    const { isLarge } = node.network
    const hasSlots = !isLarge && signals.some(({ isLive, unsent }) => isLive && unsent.length > 0)
    const steady = reference.handOn()
    reference.changed()
    const hasNews = hasSlots || states !== sent.states || steady !== undefined
    const now = performance.now()
    if (!hasNews && now - sent.at < sent.periodMs - TICK_MS / 2) return
    if (signals.length === 0 && sender.isIdle && steady === undefined) return
    const isQuick = signals.some(
      ({ isLive, isStalled, isSilent = isStalled, series }) => isLive && !isSilent && series.slotUs < SLOW_MS * 1000,
    )
    const feed = reference.signal
    const quickMs = !isLarge ? TICK_MS : feed !== undefined && reference.isUsed ? SITE_MS : SLOW_MS
    sent = { at: now, periodMs: isQuick ? quickMs : SLOW_MS, states }
    const news = [...own].map(([name, signal]) =>
      newsOf(name, signal, lockStatusOf(node, name), signal === feed ? { counts: mayBeSite(node) } : undefined),
    )
    const [{ periodMs }, feedName] = [sent, node.coherence.feed?.name]
    await sender.send({
      entries: news,
      publicPartOf: (one) => (one.name === feedName ? withoutAmplitudes(one) : undefined),
      isForMesh: steady !== undefined,
      encode: (listed, isForMesh) =>
        signalsCodec.encode({ periodMs, signals: listed, ...(isForMesh && steady !== undefined && { steady }) }),
    })
  }
}

/** The signal `default` has no amplitudes. */
function withoutAmplitudes(news: SignalNews): SignalNews {
  if (news.name === DEFAULT_SIGNAL) return news
  const slots = slotsFromBytes(news.slots).map((slot) => ({ ...slot, value: Math.sign(slot.value) }))
  return { ...news, slots: slotsToBytes(slots), onlyPhases: true }
}

/** A steady site that has lost the mesh may be an island, so its new slot does not wait for the next tick. */
export function hurrySlots(node: NodeContext, send: () => Promise<void>): (event: SlotEvent) => void {
  let lookedAt = -Infinity
  async function look(): Promise<void> {
    if (node.reference() === 'mesh' && node.coherence.standing()?.state === 'off-rhythm') await send()
  }
  return ({ isOwn, signal }) => {
    if (!isOwn || signal !== node.coherence.feed?.name || node.network.isLarge) return
    if (performance.now() - lookedAt < TICK_MS / 2) return
    lookedAt = performance.now()
    // The next tick reports a failure that lasts.
    queueMicrotask(() => void look().catch(() => undefined))
  }
}

/** @returns undefined unless this signal feeds the chain now */
export function lockStatusOf({ coherence }: NodeContext, name: string): LockStatus | undefined {
  return (coherence.feed?.name === name && coherence.standing()) || undefined
}

function newsOf(name: string, signal: OwnSignal, chain: LockStatus | undefined, feed: SignalNews['feed']): SignalNews {
  const {
    series: { omega, slotUs },
    unsent,
    isStalled,
  } = signal
  // The newest slots matter most, so a backlog that does not fit loses its oldest ones.
  const hasTracks = unsent.some(({ track }) => track !== undefined)
  const slots = unsent
    .splice(0)
    .slice(name === DEFAULT_SIGNAL || feed !== undefined ? -MAX_SLOTS : hasTracks ? -TRACKED_SLOTS : -NAMED_SLOTS)
  return {
    name,
    omega,
    slotUs,
    stalled: isStalled,
    slots: slotsToBytes(slots),
    ...(hasTracks && { tracks: tracksToBytes(slots) }),
    ...(chain && { chain }),
    ...(feed && { feed }),
  }
}
