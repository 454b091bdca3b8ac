export { askKeys, KV_PROTOCOL, kvCodecs, serveKeys, type KvRequest } from './exchange.ts'
