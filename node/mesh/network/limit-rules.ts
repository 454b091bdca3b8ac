// Finds what a limited member needs, among the `limits` that the features declare. Anything undeclared is refused.
import { declaredLimits } from '../../base/host/catalog.ts'
import {
  EVERYBODY,
  NOBODY,
  type NameReader,
  type Need,
  type StreamRule,
  type TopicRule,
} from '../../base/host/member-limit.ts'

const readers = new Map<TopicRule, NameReader>()

/** The right to the protocols and topics of applications. Its prefix applies to their names. */
export const APPLICATIONS: Need = ['libp2p.use']

/** Whether a protocol or topic is named like those of the node, in this or a later release. */
export function isReservedName(name: string): boolean {
  return /^\/(kairos|ipfs|libp2p|meshsub|floodsub|multistream)(\/|$)/.test(name)
}

export function streamRule(protocol: string, meshId: string): StreamRule | undefined {
  if (!isReservedName(protocol)) return { from: APPLICATIONS, to: APPLICATIONS, resource: protocol }
  return declaredLimits('streams').get(protocol.replace(meshId, 'MESH'))
}

export function topicRule(topic: string, meshId: string): TopicRule | undefined {
  return declaredLimits('gossip').get(topic.split(meshId, 1)[0]!)
}

/** Gossip is checked synchronously, so a node calls this before its network starts. */
export async function loadNameReaders(): Promise<void> {
  for (const rule of declaredLimits('gossip').values()) if (rule.namesIn) readers.set(rule, await rule.namesIn())
}

/** @throws for a malformed message, and before `loadNameReaders` */
export function namesIn(rule: TopicRule, data: Uint8Array): string[] {
  return rule.namesIn === undefined ? [] : readers.get(rule)!(data)
}

export const DHT_RULES: Readonly<Record<string, Need>> = {
  PING: EVERYBODY,
  FIND_NODE: EVERYBODY,
  GET_PROVIDERS: ['content.read'],
  ADD_PROVIDER: ['content.add'],
  GET_VALUE: ['name.read'],
  PUT_VALUE: NOBODY,
}
