import { ipVersion } from '@chainsafe/is-ip'
import { Netmask } from 'netmask'

export function isIP(text: string): 0 | 4 | 6 {
  return (ipVersion(text) as 4 | 6 | undefined) ?? 0
}

export class BlockList {
  readonly #ranges: { range: Netmask; family: string }[] = []

  addSubnet(address: string, bits: number, family: 'ipv4' | 'ipv6'): void {
    this.#ranges.push({ range: new Netmask(`${address}/${bits}`), family })
  }

  check(address: string, family: 'ipv4' | 'ipv6'): boolean {
    return this.#ranges.some((one) => one.family === family && one.range.contains(address))
  }
}

/** A browser cannot dial a member back. The stream of such a request is reset. */
export function connect(): never {
  throw new Error('a browser has no TCP')
}
