/**
 * `kairos-mesh/client` calls a running node (docs/programs.md). This is its form for browsers.
 *
 * @module
 */
export { CodedError } from '../../protocols/shared/errors.ts'
export { connect, type Client, type Mesh } from '../transports/client/mesh.ts'
export type { CallOptions, ConnectOptions, MethodInfo, Stream } from '../transports/client/types.ts'
