import { MIGRATIONS } from './app/start/migrations/table.ts'
import { registerFeatures } from './base/host/catalog.ts'
import type { Feature } from './base/host/feature.ts'
import { registerMigrations } from './base/storage/migrate.ts'
import { content } from './files/content/feature.ts'
import { du } from './files/du/feature.ts'
import { names } from './files/names/feature.ts'
import { pins } from './files/pins/feature.ts'
import { read } from './files/read/feature.ts'
import { sharedContent } from './files/shared-content/feature.ts'
import { verify } from './files/verify/feature.ts'
import { calls } from './mesh/calls/feature.ts'
import { cell } from './mesh/cell/feature.ts'
import { chain } from './mesh/chain/feature.ts'
import { departures } from './mesh/departures/feature.ts'
import { membership } from './mesh/membership/feature.ts'
import { network } from './mesh/network/feature.ts'
import { sharing } from './mesh/shares/feature.ts'
import { timeApi } from './mesh/time-api/feature.ts'
import { clock } from './mesh/time/feature.ts'
import { admin } from './ops/admin/feature.ts'
import { backup } from './ops/backup/feature.ts'
import { query } from './ops/query/feature.ts'
import { recover } from './ops/recover/feature.ts'
import { status } from './ops/status/feature.ts'
import { monitoring } from './ops/status/monitoring/feature.ts'
import { risks } from './ops/status/risks/feature.ts'
import { tasks } from './ops/tasks/feature.ts'
import { glyphs } from './records/glyphs/feature.ts'
import { journal } from './records/journal/feature.ts'
import { memory } from './records/memory/feature.ts'
import { witness } from './records/witness/feature.ts'
import { clocks } from './sensing/clocks/feature.ts'
import { coherence } from './sensing/coherence/feature.ts'
import { signals } from './sensing/signals/feature.ts'
import { page } from './extras/app/page/feature.ts'
import { gatherings, practice, reminders, suggestions } from './extras/app/practice/feature.ts'
import { rpc } from './extras/app/rpc/feature.ts'
import { agents } from './extras/compute/agents/feature.ts'
import { functions } from './extras/compute/functions/feature.ts'
import { jobs } from './extras/compute/jobs/feature.ts'
import { learn } from './extras/compute/learn/feature.ts'
import { models } from './extras/compute/models/feature.ts'
import { search } from './extras/compute/search/feature.ts'
import { tally } from './extras/compute/tally/feature.ts'
import { cluster } from './extras/files/cluster/feature.ts'
import { folders } from './extras/files/folders/feature.ts'
import { folderHome } from './extras/files/folders/home/feature.ts'
import { folderMembers } from './extras/files/folders/members/feature.ts'
import { gateway } from './extras/files/gateway/feature.ts'
import { hosting } from './extras/files/hosting/feature.ts'
import { ipfs } from './extras/files/ipfs/feature.ts'
import { kubo } from './extras/files/kubo/feature.ts'
import { pinning } from './extras/files/pinning/feature.ts'
import { publicPeer } from './extras/files/public-peer/feature.ts'
import { attest } from './extras/mesh/attest/feature.ts'
import { https } from './extras/mesh/https/feature.ts'
import { webrtc } from './extras/mesh/webrtc/feature.ts'
import { channels } from './extras/ops/channels/feature.ts'
import { chaos } from './extras/ops/chaos/feature.ts'
import { forecast } from './extras/ops/forecast/feature.ts'
import { stable } from './extras/ops/maintenance/feature.ts'
import { quarantine } from './extras/ops/quarantine/feature.ts'
import { replace } from './extras/ops/replace/feature.ts'
import { resolutions } from './extras/ops/resolutions/feature.ts'
import { scale } from './extras/ops/scale/feature.ts'
import { update } from './extras/ops/update/feature.ts'
import { alerts } from './extras/ops/watch/feature.ts'
import { gates } from './extras/sensing/gates/feature.ts'
import { readings } from './extras/sensing/readings/feature.ts'
import { remoteRead } from './extras/sensing/remote-read/feature.ts'
import { rollups } from './extras/sensing/rollups/feature.ts'
import { etcd } from './extras/state/etcd/feature.ts'
import { kv } from './extras/state/kv/feature.ts'
import { registers } from './extras/state/registers/feature.ts'
import { schemas } from './extras/state/schemas/feature.ts'
import { tokens } from './extras/state/tokens/feature.ts'
import { topics } from './extras/state/topics/feature.ts'

/**
 * Every feature, in the order of `kairos help`. Features start in the order that their `needs` demand. Those from `extras/`
 * are optional, and the others are the core. docs/internals/adding-a-feature.md explains how to add one.
 */
export const FEATURES: readonly Feature[] = [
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

registerFeatures(FEATURES)
registerMigrations(MIGRATIONS)

/** Every error code, now that those of the features are known. A test compares the table with the sources. */
export { ERRORS } from './base/host/errors.ts'
