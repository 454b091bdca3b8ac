import { admin } from './admin/feature.ts'
import { alerts } from './alerts/feature.ts'
import { agents } from './agents/feature.ts'
import { backup } from './backup/feature.ts'
import { cell } from './cell/feature.ts'
import { chain } from './chain/feature.ts'
import { chaos } from './chaos/feature.ts'
import { channels } from './channels/feature.ts'
import { clock, clockApi } from './clock/feature.ts'
import { cluster } from './cluster/feature.ts'
import { coherence } from './coherence/feature.ts'
import { content } from './content/feature.ts'
import { etcd } from './etcd/feature.ts'
import { forecast } from './forecast/feature.ts'
import { gateway } from './gateway/feature.ts'
import { glyphs } from './glyphs/feature.ts'
import { addErrors } from './host/errors.ts'
import type { Feature } from './host/feature.ts'
import { ipfs } from './ipfs/feature.ts'
import { jobs } from './jobs/feature.ts'
import { journal } from './journal/feature.ts'
import { kv } from './kv/feature.ts'
import { kubo } from './kubo/feature.ts'
import { learn } from './learn/feature.ts'
import { membership } from './membership/feature.ts'
import { models } from './models/feature.ts'
import { monitoring } from './monitoring/feature.ts'
import { names } from './names/feature.ts'
import { network } from './network/feature.ts'
import { page } from './page/feature.ts'
import { pinning } from './pinning/feature.ts'
import { pins } from './pins/feature.ts'
import { practice } from './practice/feature.ts'
import { quarantine } from './quarantine/feature.ts'
import { query } from './query/feature.ts'
import { registers } from './registers/feature.ts'
import { risks } from './risks/feature.ts'
import { rollups } from './rollups/feature.ts'
import { scale } from './scale/feature.ts'
import { schemas } from './schemas/feature.ts'
import { signals } from './signals/feature.ts'
import { stable } from './stable/feature.ts'
import { status } from './status/feature.ts'
import { tasks } from './tasks/feature.ts'
import { tally } from './tally/feature.ts'
import { tokens } from './tokens/feature.ts'
import { transports } from './transports/feature.ts'
import { topics } from './topics/feature.ts'
import { witness } from './witness/feature.ts'

/** The features of a node, in the order in which they start. docs/features.md explains how to add one. */
export const FEATURES: readonly Feature[] = [
  membership,
  admin,
  status,
  clock,
  clockApi,
  monitoring,
  transports,
  network,
  cell,
  backup,
  query,
  content,
  pins,
  ipfs,
  names,
  gateway,
  pinning,
  kubo,
  cluster,
  tokens,
  schemas,
  registers,
  topics,
  kv,
  etcd,
  models,
  learn,
  tally,
  jobs,
  glyphs,
  practice,
  agents,
  chain,
  coherence,
  signals,
  channels,
  alerts,
  forecast,
  journal,
  witness,
  risks,
  tasks,
  rollups,
  stable,
  quarantine,
  chaos,
  scale,
  page,
]

for (const { errors = {} } of FEATURES) addErrors(errors)

/** Every error code, now that those of the features are known. A test compares the table with the sources. */
export { ERRORS } from './host/errors.ts'

/** Every verb. Only the one that is called gets loaded. */
export const VERBS: NonNullable<Feature['verbs']> = Object.assign({}, ...FEATURES.map(({ verbs }) => verbs))

/** Finds a verb by its name, or by the plural that some verbs have as an alias. */
export function loaderOf(word: string): (typeof VERBS)[string] | undefined {
  const name = [word, word.replace(/s$/, '')].find((one) => Object.hasOwn(VERBS, one))
  return name === undefined ? undefined : VERBS[name]
}

/** Maps the verbs of other programs to ours. */
export const OTHER_NAMES: NonNullable<Feature['otherNames']> = Object.assign(
  {},
  ...FEATURES.map(({ otherNames }) => otherNames),
)

/** The types of events that a node publishes. */
export const EVENT_TYPES: readonly string[] = FEATURES.flatMap(({ events = [] }) => events)

/** The rights that capability tokens need to see events, by type. */
export const EVENT_RIGHTS: NonNullable<Feature['eventRights']> = Object.assign(
  {},
  ...FEATURES.map(({ eventRights }) => eventRights),
)

/** The actions that features declare besides those of their routes. */
export const ACTIONS: readonly string[] = FEATURES.flatMap(({ actions = [] }) => actions)

/** The topics of `kairos query`. */
export const QUERIES: NonNullable<Feature['queries']> = Object.assign({}, ...FEATURES.map(({ queries }) => queries))
