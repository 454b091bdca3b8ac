export { linksCodecs, type MemberLink } from './codec.ts'
export { askLinks, LINKS_PROTOCOL, LINKS_TIMEOUT_MS, serveLinks } from './exchange.ts'
