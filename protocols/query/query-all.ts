import type { PeerId } from '@libp2p/interface'
import { CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { QUERY_CONCURRENCY } from './constants.ts'

export interface QueryPeer {
  peer: PeerId
  /** For people; returned with the rows. */
  name: string
}

/** One row of one peer's answer, or how its answer failed. */
export interface PeerAnswer {
  peerId: string
  name: string
  data?: unknown
  error?: { code: string; message: string; hint?: string }
}

/**
 * Asks many peers, QUERY_CONCURRENCY at a time, and yields their rows as they come. A peer that fails is a row with its
 * error, after the rows it sent.
 */
export function queryEach<Peer extends QueryPeer>(
  peers: readonly Peer[],
  ask: (peer: Peer) => AsyncIterable<unknown>,
): AsyncGenerator<PeerAnswer> {
  return interleave(
    peers.map((peer) => answersOf(peer, ask)),
    QUERY_CONCURRENCY,
  )
}

/** Reads so many sources at a time, taking turns when several are ready. */
export async function* interleave<T>(sources: readonly AsyncGenerator<T>[], concurrency: number): AsyncGenerator<T> {
  const waiting = sources.toReversed()
  const active = new Map<AsyncGenerator<T>, Promise<{ source: AsyncGenerator<T>; result: IteratorResult<T> }>>()
  const advance = (source: AsyncGenerator<T>): void => {
    const step = source.next().then((result) => ({ source, result }))
    // A source may fail while nobody waits for it.
    step.catch(() => undefined)
    active.set(source, step)
  }
  try {
    for (;;) {
      while (active.size < concurrency && waiting.length > 0) advance(waiting.pop()!)
      if (active.size === 0) return
      const { source, result } = await Promise.race(active.values())
      // Set again at the end of the map: the next race prefers the others.
      active.delete(source)
      if (result.done === true) continue
      advance(source)
      yield result.value
    }
  } finally {
    for (const source of active.keys()) source.return(undefined).catch(() => undefined)
  }
}

async function* answersOf<Peer extends QueryPeer>(
  to: Peer,
  ask: (peer: Peer) => AsyncIterable<unknown>,
): AsyncGenerator<PeerAnswer> {
  const peerId = to.peer.toString()
  try {
    for await (const data of ask(to)) yield { peerId, name: to.name, data }
  } catch (error) {
    const document = { code: codeOf(error), message: messageOf(error) }
    const hint = error instanceof CodedError ? error.hint : undefined
    yield { peerId, name: to.name, error: hint === undefined ? document : { ...document, hint } }
  }
}
