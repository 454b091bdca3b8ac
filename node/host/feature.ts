import type { z } from 'zod'
import type { AnyDefinition, Generation } from '../../consensus/cell-state/index.ts'
import type { Role } from '../../protocols/admission/types.ts'
import type { Register } from '../cli/program.ts'
import type { Handler } from '../http/serve.ts'
import type { ErrorTable } from './error-kinds.ts'
import type { Finding } from './findings.ts'
import type { NodeContext } from './node-context.ts'

type Load<T> = () => Promise<T>

/**
 * What a feature brings, told without loading it: the command line loads the one verb that is called, and a node only
 * what its role runs.
 */
export interface Feature {
  /** Also the name of its section of the configuration. */
  name: string
  /** Who runs it; every role unless told. Its routes are there on others too, and say that they are not for them. */
  roles?: readonly Role[]
  /** In the order of `help`. */
  verbs?: Readonly<Record<string, Load<{ register: Register }>>>
  /** What Kubo, IPFS Cluster and etcdctl call a verb, with what to run here. */
  otherNames?: Readonly<Record<string, string>>
  /** A module whose exports are routes. */
  routes?: Load<Readonly<Record<string, unknown>>>
  /** What its cell can agree on for it (docs/agreed-commands.md). */
  commands?: Load<{ COMMANDS: readonly AnyDefinition[] }>
  /** The section of the configuration that `create` gets. */
  config?: Load<{ section: z.ZodType }>
  /** Codes of its errors, with what a program makes of them. */
  errors?: ErrorTable
  /** Its part of a running node. */
  service?: Load<{ create: CreateFeature }>
}

/** @param config - the feature's own section, checked; undefined where it has none */
// oxlint-disable-next-line no-explicit-any -- each feature names the type of its own section
export type CreateFeature = (node: NodeContext, config: any) => RunningFeature

/** Metrics and events need no place here: `create` makes them with `node.metrics` and `node.events`. */
export interface RunningFeature {
  start?(): Promise<void>
  /** Owns every timer and stream that `start` began; idempotent. */
  stop?(): Promise<void>
  /**
   * The cell was recovered or restored, so its agreed state may have gone back: a counter may be lower than one that
   * was already handed out. Each full node calls this once for each generation, before `start` if it knows the
   * generation by then, and again later if the call throws. `generation.by` is the node that started the generation.
   */
  onRewind?(generation: Generation): Promise<void>
  /** What answers its routes. */
  handlers?: readonly Handler[]
  /** Documents that members of the mesh may ask for, by the topic of `kairos query`. */
  answers?: Readonly<Record<string, (params: Readonly<Record<string, unknown>>) => AsyncIterable<unknown>>>
  /** For `kairos doctor`: known bad states, each with its remedy. */
  checks?(): Promise<Finding[]> | Finding[]
}

export function defineFeature(feature: Feature): Feature {
  return feature
}
