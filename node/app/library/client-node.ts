// `kairos-mesh/client` in Node, where it can also reach the local node's socket. It has the types of `client.ts`.
export { CodedError } from '../../../protocols/shared/errors.ts'
export { connect } from '../../extras/app/rpc/client/local.ts'
