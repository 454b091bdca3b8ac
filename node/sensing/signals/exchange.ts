import { codeOf } from '../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import { ACCEPT, ignore, reject } from '../../../protocols/shared/verdict.ts'
import { MAX_SLOTS, signalsCodec, slotsToBytes } from '../../../protocols/signals/index.ts'
import type { SignalNews, SignalsMessage } from '../../../protocols/signals/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { AuthorLookup, TopicSpec } from '../../mesh/network/index.ts'
import { signalsTopic } from './feature.ts'
import type { OwnSignal } from './own-signal.ts'
import { DEFAULT_SIGNAL } from './settings.ts'
import type { PeerSites } from './sites.ts'

export const TICK_MS = 1000
/** The pause between messages if no slot is due sooner. Recordings are also sent at this pace. */
const SLOW_MS = 10_000
/** With this many slots of each named signal, the largest message still fits its limit. */
const NAMED_SLOTS = 32
/** An empty list is sent a few times, because gossip may lose the news that the last signal was removed. */
const FAREWELLS = 3
const STRANGER_BUDGET = { ratePerSecond: 20, burst: 100 }
const MAX_CARRIERS = 1024

export function hearSlots({ membership }: NodeContext, peers: PeerSites, authors: AuthorLookup): TopicSpec {
  const strangers = new TokenBuckets(MAX_CARRIERS)
  /** Gossip delivers a message in the same turn in which it was validated, or not at all. */
  let decoded: { data: Uint8Array; message: SignalsMessage } | undefined
  return {
    topic: signalsTopic(membership.meshId),
    budget: { ratePerSecond: 4, burst: 16 },
    validate({ author, carrier, data }) {
      const isMember = membership.member(author.toString()) !== undefined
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
      if (membership.member(peerId) === undefined) authors.ask(peerId)
      else if (decoded?.data === data) peers.hear(peerId, decoded.message)
    },
  }
}

/** @returns the work of one tick, which sends a message if one is due */
export function sendSlots(node: NodeContext, own: ReadonlyMap<string, OwnSignal>): () => Promise<void> {
  let sent = { at: -Infinity, periodMs: SLOW_MS, states: '' }
  let farewells = 0
  return async () => {
    const signals = [...own.values()]
    for (const signal of signals) signal.tick?.()
    const states = [...own].map(([name, { isStalled }]) => `${name} ${isStalled}`).join()
    const hasNews = states !== sent.states || signals.some(({ isLive, unsent }) => isLive && unsent.length > 0)
    const now = performance.now()
    if (!hasNews && now - sent.at < sent.periodMs - TICK_MS / 2) return
    farewells = signals.length > 0 ? FAREWELLS : farewells - 1
    if (farewells < 0) return
    const isQuick = signals.some(
      ({ isLive, isStalled, series }) => isLive && !isStalled && series.slotUs < SLOW_MS * 1000,
    )
    sent = { at: now, periodMs: isQuick ? TICK_MS : SLOW_MS, states }
    const message = { periodMs: sent.periodMs, signals: [...own].map(([name, signal]) => newsOf(name, signal)) }
    await node.network.publish(signalsTopic(node.membership.meshId), signalsCodec.encode(message))
  }
}

function newsOf(name: string, { series: { omega, slotUs }, unsent, isStalled }: OwnSignal): SignalNews {
  // The newest slots matter most, so a backlog that does not fit loses its oldest ones.
  const slots = unsent.splice(0).slice(name === DEFAULT_SIGNAL ? -MAX_SLOTS : -NAMED_SLOTS)
  return { name, omega, slotUs, stalled: isStalled, slots: slotsToBytes(slots) }
}
