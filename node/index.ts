/**
 * A Kairos node as a library: what `kairos run` starts.
 *
 * ```ts
 * const paths = resolvePaths({ path: '/var/lib/kairos' })
 * const { config } = await loadConfig({ path: paths.config })
 * const node = await startNode({ paths, config, log: createLog(config.logging) })
 * for await (const row of node.operations.query('status', { all: true }, signal)) console.log(row)
 * await node.stop()
 * ```
 *
 * @packageDocumentation
 */
export { startNode, type HeliaOptions, type NodeHelia, type NodeInit, type RunningNode } from './node.ts'
export type * from './app/start/operations.ts'
export { ROLES, type RoleServices } from './base/host/roles.ts'
export { version } from './base/host/version.ts'
export { checkConfig } from './sensing/coherence/check-config.ts'
export { loadConfig } from './app/start/configuration.ts'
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
