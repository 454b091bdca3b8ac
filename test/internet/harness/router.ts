import { Cable, type Segment } from './cable.ts'
import { Host } from './host.ts'
import { Namespace, type Namespaces } from './namespace.ts'

/** An ordinary NAT keeps the source port where it can. The other kind picks a new one for each connection. */
export type Nat = 'ordinary' | 'random-port'

/** `eth0` faces the internet and `switch` the home. Only answers and forwarded ports come in. */
export function routerRules(nat: Nat): string {
  return `table ip router {
    chain forwarded_ports { type nat hook prerouting priority -100; }
    chain translate {
      type nat hook postrouting priority 100
      oifname "eth0" masquerade ${nat === 'random-port' ? 'fully-random' : ''}
    }
    chain to_router {
      type filter hook input priority 0
      iifname "eth0" ct state != { established, related } drop
    }
    chain to_home {
      type filter hook forward priority 0
      ct state invalid drop
      ct status dnat accept
      iifname "eth0" ct state != { established, related } drop
    }
  }`
}

/** A home router. `cable` is its uplink, and its address there is the public address of the home. */
export class Router extends Namespace {
  readonly cable: Cable
  readonly #lan: Segment
  readonly #namespaces: Namespaces
  #nextNumber = 10

  constructor(cable: Cable, lan: Segment, namespaces: Namespaces) {
    super(lan.namespace.id)
    this.cable = cable
    this.#lan = lan
    this.#namespaces = namespaces
  }

  get address(): string {
    return this.cable.address
  }

  /** Adds a host behind this router. */
  async host(name: string): Promise<Host> {
    const number = this.#nextNumber++
    const namespace = await this.#namespaces.add(name)
    const cable = await Cable.plug(namespace, this.#lan, number)
    return new Host({ namespace, name, cable, directory: this.#lan.directory })
  }

  /** Forwards a TCP port of the public address to the same port of a host. */
  async forward(port: number, host: Host): Promise<void> {
    await this.sh(`nft 'add rule ip router forwarded_ports iifname "eth0" tcp dport ${port} dnat to ${host.address}'`)
  }

  /** Forgets every connection, as a restart of the router does. */
  async flushConnections(): Promise<void> {
    await this.sh('conntrack --flush')
  }
}
