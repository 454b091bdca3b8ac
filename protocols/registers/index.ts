export * from './codec.ts'
export { askReplica, REGISTERS_PROTOCOL, serveReplica } from './exchange.ts'
