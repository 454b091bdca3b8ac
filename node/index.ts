/**
 * A Kairos node as a library (docs/features/library.md).
 *
 * ```ts
 * const north = await foundMesh({ path: 'north', name: 'north' })
 * const south = await joinMesh(await north.invite(), { path: 'south', name: 'south' })
 * for await (const tGlobal of north.watchTGlobal()) if (tGlobal?.isLocked) break
 * await south.remember({ note: 'in step' })
 * await Promise.all([south.stop(), north.stop()])
 * ```
 *
 * @packageDocumentation
 */
// oxlint-disable-next-line import/no-unassigned-import -- it refuses to run from a bundle
import './app/library/unbundled.ts'
// oxlint-disable-next-line import/no-unassigned-import -- it refuses an old Node
import './base/host/node-version.ts'

export { foundMesh, joinMesh, openNode } from './embed.ts'
export type * from './app/library/node/options.ts'
export type { KairosNode } from './app/library/node/kairos-node.ts'
export type { EventType, KairosEvent } from './app/library/node/events.ts'
export type * from './app/library/node/types.ts'
export type { Methods } from './extras/app/rpc/client/methods.ts'
export type { CallOptions, Stream } from './extras/app/rpc/client/types.ts'
export type { TGlobal } from './mesh/chain/schemas.ts'
export type { TSync } from './sensing/coherence/schemas.ts'
export type { GlyphDocument, GlyphRow } from './records/glyphs/routes.ts'
export type { Glyph, GlyphDraft } from './records/glyphs/schema.ts'
export { startNode, type HeliaOptions, type NodeHelia, type NodeInit, type RunningNode } from './node.ts'
export type * from './app/start/operations.ts'
export { ROLES, type RoleServices } from './base/host/roles.ts'
export { version } from './base/host/version.ts'
export { checkConfig } from './sensing/coherence/check-config.ts'
export { loadConfig } from './base/config/node-config.ts'
export type { LoadedConfig, LoadOptions, Source } from './base/config/load.ts'
export { resolvePaths, type Paths } from './base/config/paths.ts'
export type { Config, ConfigInput } from './base/config/schema.ts'
export { LOG_LEVELS, type LogLevel } from './base/config/sections-source.ts'
export { createLog, type Fields, type Log, type LogOptions, type NodeLog } from './base/telemetry/log.ts'
export type { LogLine } from './base/telemetry/log-ring.ts'
export { CodedError } from '../protocols/shared/errors.ts'
export {
  NOISE_ADMISSION_PROTOCOL,
  TLS_ADMISSION_PROTOCOL,
  type Right,
  type Role,
} from '../protocols/admission/index.ts'
export { QUERY_PROTOCOL } from '../protocols/query/constants.ts'
export { STATUS_PROTOCOL } from '../protocols/status/constants.ts'
