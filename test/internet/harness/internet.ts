import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Cable, type Segment } from './cable.ts'
import { Host } from './host.ts'
import { Namespaces, type Namespace } from './namespace.ts'
import { missingRequirements } from './requirements.ts'
import { Router, routerRules, type Nat } from './router.ts'

/** libp2p treats the documentation ranges of IPv4 as private, so these are public addresses. No packet leaves the test. */
const PUBLIC_SUBNET = '44.0.0'
const PUBLIC_IPV6_PREFIX = '3fff:0:0:44::'

async function segmentIn(namespace: Namespace, subnet: string, directory: string): Promise<Segment> {
  await namespace.sh('ip link add switch up type bridge', `ip address add ${subnet}.1/24 dev switch`)
  return { namespace, subnet, directory }
}

/**
 * A small internet in network namespaces: one public segment, with public hosts and home routers on it. The segment
 * routes nothing, so a packet for a private address of another home is lost without an answer.
 */
export class Internet {
  /** Holds the node directories and logs, and any file of a test. */
  readonly directory: string
  readonly #namespaces: Namespaces
  readonly #backbone: Segment
  #nextNumber = 10

  private constructor(namespaces: Namespaces, backbone: Segment) {
    this.directory = backbone.directory
    this.#namespaces = namespaces
    this.#backbone = backbone
  }

  static async open(): Promise<Internet> {
    const missing = missingRequirements()
    if (missing.length > 0) throw new Error(`This machine cannot build a test network. ${missing.join(' ')}`)
    const directory = await mkdtemp(join(tmpdir(), 'k-net-'))
    const namespaces = new Namespaces()
    try {
      const backbone = await namespaces.add('backbone')
      await backbone.sh('echo 0 >/proc/sys/net/ipv4/ip_forward')
      return new Internet(namespaces, await segmentIn(backbone, PUBLIC_SUBNET, directory))
    } catch (error) {
      await namespaces.close()
      await rm(directory, { recursive: true })
      throw error
    }
  }

  /** Adds a host that everybody can dial. It has an address of each family unless one is turned off. */
  async publicHost(name: string, { ipv4 = true, ipv6 = true } = {}): Promise<Host> {
    const number = this.#nextNumber++
    const namespace = await this.#namespaces.add(name)
    const cable = await Cable.plug(namespace, this.#backbone, number, ipv4)
    const init = { namespace, name, cable, directory: this.directory }
    if (!ipv6) return new Host(init)
    await namespace.sh(`ip address add ${PUBLIC_IPV6_PREFIX}${number}/64 dev eth0 nodad`)
    return new Host({ ...init, ipv6: `${PUBLIC_IPV6_PREFIX}${number}` })
  }

  /** Adds a home router with a LAN of its own. */
  async router(nat: Nat = 'ordinary'): Promise<Router> {
    const number = this.#nextNumber++
    const namespace = await this.#namespaces.add(`router${number}`)
    const cable = await Cable.plug(namespace, this.#backbone, number)
    const lan = await segmentIn(namespace, `192.168.${number}`, this.directory)
    await namespace.sh('echo 1 >/proc/sys/net/ipv4/ip_forward', `nft '${routerRules(nat)}'`)
    return new Router(cable, lan, this.#namespaces)
  }

  /** Adds a host that is alone behind a new router. */
  async home(name: string, nat: Nat = 'ordinary'): Promise<Host & { router: Router }> {
    const router = await this.router(nat)
    return Object.assign(await router.host(name), { router })
  }

  /** Kills everything that runs in the network and removes it. */
  async close({ keepFiles = false } = {}): Promise<void> {
    await this.#namespaces.close()
    if (keepFiles) console.error(`      the directories and logs of the nodes are in ${this.directory}`)
    else await rm(this.directory, { recursive: true, force: true, maxRetries: 10 })
  }
}

/** Runs `work` in a new network and removes the network afterwards. If `work` fails, the files are kept. */
export async function withInternet<T>(work: (internet: Internet) => Promise<T>): Promise<T> {
  const internet = await Internet.open()
  let keepFiles = true
  try {
    const result = await work(internet)
    keepFiles = false
    return result
  } finally {
    await internet.close({ keepFiles })
  }
}
