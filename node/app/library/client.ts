/**
 * `kairos-mesh/client` calls a running node (docs/extras/programs.md). This is its form for browsers.
 *
 * @module
 */
export { CodedError } from '../../../protocols/shared/errors.ts'
export { connect, type Client, type Mesh } from '../../extras/app/rpc/client/mesh.ts'
export type { CallOptions, ConnectOptions, MethodInfo, Stream } from '../../extras/app/rpc/client/types.ts'
