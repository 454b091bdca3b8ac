import type { Host } from './host.ts'

/** Silently drops everything between two public hosts. @returns a function that ends the cut */
export async function cut(host: Host, other: Host): Promise<() => Promise<unknown>> {
  const sources = [`ip saddr ${other.address}`, ...(other.ipv6 === undefined ? [] : [`ip6 saddr ${other.ipv6}`])]
  const rules = sources.map((source) => `${source} drop`).join('; ')
  await host.sh(`nft 'table inet cut_${other.name} { chain input { type filter hook input priority 0; ${rules}; }; }'`)
  return () => host.sh(`nft delete table inet cut_${other.name}`)
}

/** Limits what a host sends, with a queue of two seconds in front of the limit, as a home modem has. */
export async function throttle(host: Host, megabits: number): Promise<void> {
  await host.sh(`tc qdisc replace dev eth0 root tbf rate ${megabits}mbit burst 128k latency 2s`)
}
