import type { z } from 'zod'
import type { AnyDefinition, FeatureMap, Generation } from '../../../consensus/cell-state/index.ts'
import type { Role } from '../../../protocols/admission/types.ts'
import type { Advice } from '../../../protocols/shared/advice.ts'
import type { Register } from '../cli/program.ts'
import type { RawConnection, RawProtocol } from '../http/first-bytes.ts'
import type { Reply } from '../http/reply.ts'
import type { Handler } from '../http/serve.ts'
import type { Config } from '../config/schema.ts'
import type { Admit } from '../http/caller.ts'
import type { DhtNamespace, TopicSpec } from './network-hooks.ts'
import type { ListOpenings, Offer, Shared } from './audience.ts'
import type { Departure } from './departure.ts'
import type { ErrorTable } from './error-kinds.ts'
import type { EventRight } from './events.ts'
import type { Finding } from './findings.ts'
import type { LimitRules } from './member-limit.ts'
import type { EarlyContext, NodeContext } from './node-context.ts'
import type { OnDemand } from './on-demand.ts'
import type { QueryAnswer, QueryDeclaration } from './query-topic.ts'
import type { Rescue } from './rescue.ts'
import type { PeriodicTask } from './scheduler.ts'

type Load<T> = () => Promise<T>

/** Calls `runHere`, or runs a later release that the node has installed. @returns the exit code */
export type Launch = (
  call: { path: string | undefined; isRun: boolean },
  runHere: () => Promise<number>,
) => Promise<number>

/** The entries of such a map are useless without the cell's secret, so a restore that loses the secret deletes them. */
export type SealedMap = Pick<FeatureMap<unknown>, 'keys' | 'delete'>

/** A GET or HEAD request from anybody, for the origin that `https.url` names. */
export interface PublicRequest {
  method: string
  /** As the client sent it, without decoding. */
  path: string
  query: URLSearchParams
  header(name: string): string | undefined
  /** Aborts when the client has gone. */
  signal: AbortSignal
}

/** Phones keep their keys on this origin, so a handler must never let a browser render what a user has supplied. */
export type PublicHandler = (
  request: PublicRequest,
) => Promise<Pick<Reply, 'status'> & Partial<Pick<Reply, 'headers' | 'body'>>>

/**
 * Declares what a feature offers without loading it. The command line loads only the verb that is called, and a node
 * loads only the features of its role. `Provided` is the service that other features get from `node.use`.
 */
export interface Feature<Provided = unknown> {
  /** This is also the name of the feature's section in the configuration. */
  name: string
  /** The roles that run the feature; the default is all. In other roles its routes answer `E_NOT_IN_ROLE`. */
  roles?: readonly Role[]
  /** The names of the features whose services it uses. They start before it and stop after it. */
  needs?: readonly string[]
  /** Like `needs`, for features without which it still works. */
  wants?: readonly string[]
  /** The topic under which `kairos help` lists its verbs. */
  helpTopic?: string
  /** Another topic for a verb, and its plural. Help and suggestions read these without loading a verb. */
  verbLabels?: Readonly<Record<string, { topic?: string; alias?: string }>>
  /** In the order of `help`. */
  verbs?: Readonly<Record<string, Load<{ register: Register }>>>
  /** Adds subcommands to the verbs of other features, by verb. Here `register` gets the verb instead of the program. */
  subcommands?: Readonly<Record<string, Load<{ register: Register }>>>
  /** The paths of the page's rooms that show the feature. The menu lists a room only if some feature declares it. */
  rooms?: readonly string[]
  /** Maps verbs of Kubo, IPFS Cluster and etcdctl to ours. */
  otherNames?: Readonly<Record<string, string>>
  /** A module whose exports are routes. */
  routes?: Load<Readonly<Record<string, unknown>>>
  /** A module whose exports are the routes that only peers can call. Their handlers are among the feature's `handlers`. */
  peerRoutes?: Load<Readonly<Record<string, unknown>>>
  /**
   * For a feature that starts with the node: the paths of all routes that it has or serves begin with one of these. The first
   * request for such a path loads `routes`, whose schemas are slow to build, and calls `serveRoutes`.
   */
  routePaths?: readonly string[]
  /** The commands that a cell can agree on (docs/internals/agreed-commands.md), the maps that need the cell's secret, and what a new generation holds back. */
  commands?: Load<{
    COMMANDS: readonly AnyDefinition[]
    SEALED_MAPS?: readonly SealedMap[]
    listOpenings?: ListOpenings
  }>
  /** The schema of the feature's section in the configuration. */
  config?: Load<{ section: z.ZodType }>
  /** The feature's error codes. */
  errors?: ErrorTable
  /** The types of events that the feature publishes. */
  events?: readonly string[]
  /** The right that a capability token needs to see an event, by type. Events of other types are the owner's alone. */
  eventRights?: Readonly<Record<string, EventRight>>
  /** The actions that no route of the feature has as its `action`, such as those that only an `OtherNeed` names. */
  actions?: readonly string[]
  /** What limited members may do with the feature. A topic of `queries` has its own `need`. */
  limits?: { readonly [Kind in keyof LimitRules]?: Readonly<Record<string, LimitRules[Kind]>> }
  /** The names of its local stores that hold secrets. Their values are encrypted while the node key is sealed. */
  secretStores?: readonly string[]
  /** The topics of `kairos query` that the running feature `answers`. */
  queries?: Readonly<Record<string, QueryDeclaration>>
  /** The gossip topics that the running feature handles. Only the roles that run the feature forward them. */
  gossip?: (meshId: string, cell: string) => readonly string[]
  /** Further gossip topics, to which the feature subscribes by itself with `network.pubsub.subscribe`. */
  manualGossip?: (meshId: string, cell: string) => readonly string[]
  /** The kinds of DHT records, by the first segment of their keys. Every role loads them when it starts. */
  dht?: Readonly<Record<string, Load<DhtNamespace>>>
  /** The feature's part of a running node. */
  service?: Load<{ create: CreateFeature<NodeContext, Provided> }>
  /** Checks the rules that involve several keys of the configuration. @throws {CodedError} */
  checkConfig?(config: Config): void
  /** Finishes interrupted work on the node's directory. It is called with the lock held, before any store opens. */
  beforeOpen?(root: string): Promise<unknown>
  /** Returns an authenticator that every role runs, also before the feature is loaded. */
  authenticator?(load: () => Promise<Provided>): Admit
  /** What the feature hands in, and what it loses, when a node leaves, is removed or is replaced. */
  departure?: Departure
  /** What backups and recoveries must know of an extra's data. */
  rescue?: Load<{ rescue: Partial<Rescue> }>
  /** Decides which program runs a command line. Every command loads it, and only one feature may have it. */
  launcher?: Load<{ launch: Launch }>
  /** Lists what the feature lets other cells read, for `kairos share ls`. It is called on a full node, and should start nothing. */
  shared?(node: NodeContext): Promise<Iterable<Shared>>
  /** Lists what one other cell may read, for that cell's `kairos share ls`. It is called on a full node. */
  offered?(node: NodeContext, cell: string): Promise<Iterable<Offer>>
  /** Adds the names that only this node knows to what another cell shares. */
  labelOffers?(node: NodeContext, offers: Offer[], signal: AbortSignal): Promise<Offer[]>
  /** Protects what a thief could read. It is called on the node that has removed a member as stolen. */
  onStolen?(node: NodeContext, peerId: string): Promise<void>
  /** Takes away what a removed member has or has issued. It says what it did, and what a person must still do. */
  onRemoved?(node: NodeContext, peerId: string): Promise<string[]>
  /** Ends what this cell has given to an operator that has left or was removed. Every node calls it until it has succeeded. */
  onPartnerGone?(node: NodeContext, cell: string, signal: AbortSignal): Promise<void>
  /** What the feature serves on the node's public origin, by the start of the path. The first request creates a handler. */
  publicPaths?: Readonly<Record<string, (node: NodeContext) => Promise<PublicHandler>>>
  /** Postpones loading `routes` and `service` until the feature is used. */
  onDemand?: OnDemand
  /** A protocol besides HTTP/1.1 whose connections to the API go to the running feature's `accept`. It needs `onDemand`. */
  takesOver?: RawProtocol
  /** A part that must not wait for content and pins to open, such as one that feeds the chain. */
  early?: Load<{ create: CreateFeature<EarlyContext, Provided> }>
}

/** @param config - the feature's validated section of the configuration, or undefined if it declares none */
export type CreateFeature<Context, Provided = unknown> = (
  node: Context,
  // oxlint-disable-next-line no-explicit-any -- each feature names the type of its own section
  config: any,
) => RunningFeature<Provided> | Promise<RunningFeature<Provided>>

export interface StatusLine {
  label: string
  text: string
}

/** What `create` returns. A feature registers its metrics with `node.metrics`. */
export interface RunningFeature<Provided = never> {
  start?(): Promise<void>
  /** Releases everything that `start` acquired. It must be safe to call twice, and after a failed `start`. */
  stop?(): Promise<void>
  /** The service that other features get from `node.use`. */
  provides?: Provided
  /** They are scheduled after `start` and stopped before `stop`. */
  tasks?: readonly PeriodicTask[]
  /**
   * The cell was recovered or restored, so its agreed state may have gone back: a counter may be lower than one that
   * was already handed out. Each full node calls this once for each generation, before `start` if it knows the
   * generation by then, and again later if the call throws. `generation.by` is the node that started the generation.
   */
  onRewind?(generation: Generation): Promise<void>
  /** The handlers of the feature's routes. */
  handlers?: readonly Handler[]
  /** Replaces `handlers` in a feature that declares `routePaths`. It gets the module `routes`, and must start nothing. */
  serveRoutes?(routes: never): readonly Handler[] | Promise<readonly Handler[]>
  /** Takes over a connection in the protocol that the feature declares in `takesOver`. */
  accept?(connection: RawConnection): void
  /** The handlers of the feature's query topics. */
  answers?: Readonly<Record<string, QueryAnswer>>
  /** The handlers of the feature's gossip topics. They receive messages between `start` and `stop`. */
  gossip?: readonly TopicSpec[]
  /** Lines for `kairos status`. They stay in the cell, as the warnings do. */
  status?(): StatusLine[]
  /** Decisions that people have to make, from `awaitingYou` and `awaitingOthers`. `status`, `doctor` and the page show them. */
  waiting?(): Finding[]
  /** Warnings for `kairos status`. */
  warnings?(): string[]
  /** The reasons why the node is not ready. While there is one, `/readyz` answers 503. The whole mesh can read them. */
  notReady?(): string[]
  /** Findings for `kairos doctor`, each with its remedy. */
  checks?(): Promise<Finding[]> | Finding[]
}

/** The service of the feature `recover`, which supplies the remedy of every finding that is `diagnosed`. */
export interface Diagnosis {
  advise(): Promise<Advice | undefined>
}

export function defineFeature<Provided = never>(feature: Feature<Provided>): Feature<Provided> {
  return feature
}

/**
 * Names the service of an extra for `node.load`, so that the core can use it without importing it. On a node
 * without that feature, `load` throws E_NOT_IN_ROLE.
 */
export function optionalService<Provided>(name: string): Feature<Provided> {
  return { name }
}
