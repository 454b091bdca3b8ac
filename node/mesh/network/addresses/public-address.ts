import { isIP } from 'node:net'
import { AddressRanges } from './address-range.ts'

/** Multicast, and the ranges that IANA's special-purpose registries do not mark as globally reachable. */
const RESERVED =
  '0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 ' +
  '192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 ' +
  '2001::/23 2001:db8::/32 2002::/16 3fff::/20'
/** All other special IPv6 ranges lie outside this one, including those of mapped and translated IPv4 addresses. */
const GLOBAL_V6 = '2000::/3'

let ranges: Record<'reserved' | 'globalV6', AddressRanges> | undefined

/** Whether a host on the internet can have this IP address. */
export function isPublicAddress(address: string): boolean {
  ranges ??= { reserved: new AddressRanges(RESERVED.split(' ')), globalV6: new AddressRanges([GLOBAL_V6]) }
  const isGlobal = isIP(address) === 4 || (!address.includes('%') && ranges.globalV6.has(address))
  return isGlobal && !ranges.reserved.has(address)
}
