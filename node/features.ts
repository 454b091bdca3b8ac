import { admin } from './ops/admin/feature.ts'
import { alerts } from './ops/watch/feature.ts'
import { agents } from './compute/agents/feature.ts'
import { attest } from './mesh/attest/feature.ts'
import { backup } from './ops/backup/feature.ts'
import { calls } from './mesh/calls/feature.ts'
import { cell } from './mesh/cell/feature.ts'
import { chain } from './mesh/chain/feature.ts'
import { chaos } from './ops/chaos/feature.ts'
import { channels } from './ops/channels/feature.ts'
import { clock } from './mesh/time/feature.ts'
import { clocks } from './sensing/clocks/feature.ts'
import { cluster } from './files/cluster/feature.ts'
import { coherence } from './sensing/coherence/feature.ts'
import { content } from './files/content/feature.ts'
import { departures } from './mesh/departures/feature.ts'
import { etcd } from './state/etcd/feature.ts'
import { folderHome } from './files/folders/home/feature.ts'
import { folders } from './files/folders/feature.ts'
import { folderMembers } from './files/folders/members/feature.ts'
import { forecast } from './ops/forecast/feature.ts'
import { functions } from './compute/functions/feature.ts'
import { gates } from './sensing/gates/feature.ts'
import { gateway } from './files/gateway/feature.ts'
import { glyphs } from './records/glyphs/feature.ts'
import { MIGRATIONS } from './app/start/migrations/table.ts'
import { registerMigrations } from './base/storage/migrate.ts'
import { registerFeatures } from './base/host/catalog.ts'
import type { Feature } from './base/host/feature.ts'
import { hosting } from './files/hosting/feature.ts'
import { sharedContent } from './files/shared-content/feature.ts'
import { https } from './mesh/https/feature.ts'
import { ipfs } from './files/ipfs/feature.ts'
import { jobs } from './compute/jobs/feature.ts'
import { journal } from './records/journal/feature.ts'
import { kv } from './state/kv/feature.ts'
import { kubo } from './files/kubo/feature.ts'
import { learn } from './compute/learn/feature.ts'
import { membership } from './mesh/membership/feature.ts'
import { memory } from './records/memory/feature.ts'
import { models } from './compute/models/feature.ts'
import { monitoring } from './ops/status/monitoring/feature.ts'
import { names } from './files/names/feature.ts'
import { network } from './mesh/network/feature.ts'
import { page } from './app/page/feature.ts'
import { pinning } from './files/pinning/feature.ts'
import { pins } from './files/pins/feature.ts'
import { gatherings, practice, reminders, suggestions } from './app/practice/feature.ts'
import { publicPeer } from './files/public-peer/feature.ts'
import { quarantine } from './ops/quarantine/feature.ts'
import { query } from './ops/query/feature.ts'
import { read } from './files/read/feature.ts'
import { du } from './files/du/feature.ts'
import { verify } from './files/verify/feature.ts'
import { readings } from './sensing/readings/feature.ts'
import { recover } from './ops/recover/feature.ts'
import { registers } from './state/registers/feature.ts'
import { replace } from './ops/replace/feature.ts'
import { resolutions } from './ops/resolutions/feature.ts'
import { risks } from './ops/status/risks/feature.ts'
import { remoteRead } from './sensing/remote-read/feature.ts'
import { rollups } from './sensing/rollups/feature.ts'
import { scale } from './ops/scale/feature.ts'
import { schemas } from './state/schemas/feature.ts'
import { search } from './compute/search/feature.ts'
import { sharing } from './mesh/shares/feature.ts'
import { signals } from './sensing/signals/feature.ts'
import { stable } from './ops/maintenance/feature.ts'
import { status } from './ops/status/feature.ts'
import { tasks } from './ops/tasks/feature.ts'
import { tally } from './compute/tally/feature.ts'
import { timeApi } from './mesh/time-api/feature.ts'
import { tokens } from './state/tokens/feature.ts'
import { rpc } from './app/rpc/feature.ts'
import { topics } from './state/topics/feature.ts'
import { update } from './ops/update/feature.ts'
import { webrtc } from './mesh/webrtc/feature.ts'
import { witness } from './records/witness/feature.ts'

/** The node itself, which imports nothing optional. Features start in the order that their `needs` demand. */
export const CORE: readonly Feature[] = [
  membership,
  admin,
  status,
  clock,
  timeApi,
  monitoring,
  network,
  calls,
  cell,
  departures,
  query,
  content,
  pins,
  read,
  du,
  verify,
  names,
  sharing,
  sharedContent,
  chain,
  clocks,
  coherence,
  signals,
  journal,
  witness,
  risks,
  tasks,
]

/** What is built on the core, in the order of `kairos help`. docs/internals/adding-a-feature.md explains how to add one. */
export const OPTIONAL: readonly Feature[] = [
  rpc,
  webrtc,
  backup,
  attest,
  https,
  ipfs,
  hosting,
  folderHome,
  folders,
  folderMembers,
  gateway,
  publicPeer,
  pinning,
  kubo,
  cluster,
  gates,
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
  functions,
  search,
  suggestions,
  resolutions,
  readings,
  memory,
  remoteRead,
  channels,
  alerts,
  reminders,
  gatherings,
  forecast,
  recover,
  rollups,
  stable,
  update,
  quarantine,
  replace,
  chaos,
  scale,
  page,
]

export const FEATURES: readonly Feature[] = [...CORE, ...OPTIONAL]

registerFeatures(FEATURES)
registerMigrations(MIGRATIONS)

/** Every error code, now that those of the features are known. A test compares the table with the sources. */
export { ERRORS } from './base/host/errors.ts'
