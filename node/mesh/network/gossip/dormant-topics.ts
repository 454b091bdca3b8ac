import type { GossipSub } from '@libp2p/gossipsub'
import type { ReplayWindow } from './replay-window.ts'
import type { NetworkInit } from '../types.ts'

/** The topics that a node hears whether or not it uses them. */
export function ordinaryTopics(topics: NetworkInit['topics']): string[] {
  return topics.filter(({ beforeJoin, isManual }) => beforeJoin === undefined && !isManual).map(({ topic }) => topic)
}

/** Subscribes to the ordinary topics now. A full node subscribes to a dormant topic when a neighbour has done so. */
export function joinTopics(
  pubsub: GossipSub,
  { topics, role, started, config }: Pick<NetworkInit, 'topics' | 'role' | 'started' | 'config'>,
  onFailure: (error: unknown) => void,
): void {
  // A node can publish without subscribing, and then it is not woken by the reports of all others.
  if (config.isLowPower === true) return
  for (const topic of ordinaryTopics(topics)) pubsub.subscribe(topic)
  if (role !== 'full') return
  const dormant = new Map(topics.filter((spec) => spec.beforeJoin !== undefined).map((spec) => [spec.topic, spec]))
  const join = (topic: string): void => {
    const spec = dormant.get(topic)
    if (spec === undefined) return
    dormant.delete(topic)
    Promise.resolve(started)
      .then(() => spec.beforeJoin?.())
      .then(() => pubsub.subscribe(topic))
      .catch(onFailure)
  }
  pubsub.addEventListener('subscription-change', ({ detail }) => {
    for (const { topic, subscribe } of detail.subscriptions) if (subscribe) join(topic)
  })
  for (const topic of dormant.keys()) if (pubsub.getSubscribers(topic).length > 0) join(topic)
}

/**
 * An author numbers the messages of all topics in one sequence. In a shared window, a burst on one topic that overtakes
 * a phase report would make the report look like a replay.
 */
export function separateWindow(replay: ReplayWindow, index: number): Pick<ReplayWindow, 'accept'> {
  return { accept: (author, ...numbers) => replay.accept(`${author}/${index}`, ...numbers) }
}
