// What other features may import from this one.
export { ipfs } from './feature.ts'
export { dialOnlyPublic, SYSTEM_TRANSPORT, type Transport } from './public-dialer.ts'
export { ipfsConfigOf, type IpfsConfig } from './config.ts'
export { DNSLINK_TTL_S, DnsLinks, isDomain, normalizeDomain, type DnsLink } from './dnslink.ts'
