// A server with containers has more addresses than a ticket or a peer's address book can hold.
import { networkInterfaces } from 'node:os'
import type { Multiaddr } from '@multiformats/multiaddr'
import { AddressRanges, hostOf, LOOPBACK_RANGES } from './address-range.ts'
import { scopeOf } from './address-scope.ts'

/** The names that engines for containers and virtual machines give their networks. `br0` and `br-lan` are real LANs. */
const GUEST_NETWORK =
  /^(docker|br-[\da-f]{8}|podman|cni|virbr|lx[cd]br|incusbr|mpqemubr|hassio|flannel|cali[\da-f]|cilium|kube-|weave|vmnet|vboxnet|bridge1\d\d$|VMware|VirtualBox|vEthernet \((WSL|Default Switch|nat))/

/** Most tunnels have no hardware address. These names are for those that pretend to be Ethernet, and for Windows. */
const TUNNEL = /^(u?tun|tap|wg|zt|feth|ppp|ipsec|vxlan|gretap|ham\d|nebula)|tailscale|zerotier|wireguard|hamachi|vpn/i

/** The node in a browser loads this file too, and has no file system. */
const files = () => process.getBuiltinModule('node:fs')

interface Interface {
  name: string
  /** It leads only to containers or virtual machines on this host. */
  isBridge: boolean
}

/** Returns the interfaces of this host by their addresses. */
export function readInterfaces(): Map<string, Interface> {
  const all = Object.entries(networkInterfaces()).filter(([, entries = []]) => entries.some((one) => !one.internal))
  // The only network of a host is its way out, whatever it is called.
  const gateways = all.length > 1 ? readGatewayInterfaces() : all.map(([name]) => name)
  return new Map(
    all.flatMap(([name, entries = []]) => {
      const isBridge = !gateways.includes(name) && (GUEST_NETWORK.test(name) || isBridgeWithoutCard(name))
      return entries.map(({ address }) => [address, { name, isBridge }] as const)
    }),
  )
}

/** Returns the addresses that this host reaches without a router or a tunnel. */
export function readOwnLinks(): AddressRanges {
  const ranges = Object.entries(networkInterfaces())
    .filter(([name]) => !TUNNEL.test(name))
    .flatMap(([name, entries = []]) => (files().existsSync(`/sys/class/net/${name}/tun_flags`) ? [] : entries))
    .filter(({ mac }) => mac !== '00:00:00:00:00:00')
    // DHCPv6 gives out single addresses of a link that has 64 bits.
    .flatMap(({ cidr }) => cidr?.replace(/\/128$/, '/64') ?? [])
  return new AddressRanges([...LOOPBACK_RANGES, ...ranges])
}

/** Names the interfaces with a default route. Only Linux has this file. */
function readGatewayInterfaces(): string[] {
  try {
    return [
      ...files()
        .readFileSync('/proc/net/route', 'utf8')
        .matchAll(/^(\S+)\t0{8}\t/gm),
    ].map(([, name]) => name!)
  } catch {
    return []
  }
}

/** A network of containers may have any name. Linux shows whether it is a bridge, and whether a port leads to hardware. */
function isBridgeWithoutCard(name: string): boolean {
  try {
    const { existsSync, readdirSync } = files()
    const ports = readdirSync(`/sys/class/net/${name}/brif`)
    const isStacked = (port: string) => readdirSync(`/sys/class/net/${port}`).some((one) => one.startsWith('lower_'))
    return !ports.some((port) => existsSync(`/sys/class/net/${port}/device`) || isStacked(port))
  } catch {
    return false
  }
}

/**
 * Divides a host's addresses, in their order, so that a short list keeps one for each of its networks.
 *
 * @returns `spare` has the further addresses of a network, such as temporary ones of IPv6, and then those of bridges
 */
export function divideByNetwork(
  addresses: readonly Multiaddr[],
  interfaces: ReadonlyMap<string, Interface>,
): { first: Multiaddr[]; spare: Multiaddr[] } {
  const [first, further, bridges]: [Multiaddr[], Multiaddr[], Multiaddr[]] = [[], [], []]
  const seen = new Set<string>()
  for (const address of addresses) {
    const host = hostOf(address) ?? ''
    const own = interfaces.get(host)
    // Two addresses of IPv4 on one interface are usually two networks.
    const network = address
      .toString()
      .replace(host, host.includes(':') && own ? `${own.name} ${scopeOf(address)}` : host)
    ;(own?.isBridge === true ? bridges : seen.has(network) ? further : first).push(address)
    seen.add(network)
  }
  return { first, spare: [...further, ...bridges] }
}
