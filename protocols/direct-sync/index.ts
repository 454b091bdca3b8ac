export * from './exchange.ts'
export { DIRECT_SYNC_PROTOCOL } from './id.ts'
