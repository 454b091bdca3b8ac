/** Finds other devices by mDNS while a home cell is away, because that is often the only node with a known address. */
import type { PeerInfo, Startable } from '@libp2p/interface'
import { messageOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { loadConfig } from '../../../../base/config/node-config.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { isRelayed, mdnsDiscovery, scopeOf } from '../../../../mesh/network/index.ts'

const DIAL_MS = 5000
const MAX_ADDRESSES = 8

export class LanSearch {
  readonly #node: NodeContext
  readonly #isWanted: (peerId: string) => boolean
  readonly #turning = new Semaphore(1)
  readonly #dialling = new Set<string>()
  #isOn = false
  #search: Startable | undefined

  constructor(node: NodeContext, isWanted: (peerId: string) => boolean) {
    this.#node = node
    this.#isWanted = isWanted
  }

  /** A failure is only logged, because the devices may still meet at the addresses that they remember. */
  async turn(isOn: boolean): Promise<void> {
    if (isOn === this.#isOn) return this.#turning.settled()
    this.#isOn = isOn
    const turn = async (): Promise<void> => {
      await this.#search?.stop()
      this.#search = isOn && (await this.#isAllowed()) ? await this.#create() : undefined
      await this.#search?.start()
    }
    await this.#turning.run(turn).catch((error: unknown) => {
      const log = this.#node.log.forComponent('kairos:folders')
      log.warn('the node cannot look for devices on the local network', { reason: messageOf(error) })
    })
  }

  /** `network.mdns` is false by default, so only its source shows that a person has turned it off. */
  async #isAllowed(): Promise<boolean> {
    const { config, paths } = this.#node
    if (config.network.listen.every((address) => /^\/(ip4\/127\.|ip6\/::1\/)/.test(address))) return false
    return config.network.mdns || (await loadConfig({ path: paths.config })).sources['network.mdns'] === 'default'
  }

  async #create(): Promise<Startable> {
    const { network, membership } = this.#node
    const { libp2p } = network
    const addressManager = { getAddresses: () => libp2p.getMultiaddrs().filter(isOnLan) }
    const search = (await mdnsDiscovery(membership.meshId))({ addressManager, logger: libp2p.logger } as never)
    search.addEventListener('peer', ({ detail }) => void this.#dial(detail))
    return search as unknown as Startable
  }

  /** Anybody on the network can answer, so the node dials only the devices that it looks for, and one dial at a time. */
  async #dial({ id, multiaddrs }: PeerInfo): Promise<void> {
    const { libp2p } = this.#node.network
    const addresses = multiaddrs.filter(isOnLan).slice(0, MAX_ADDRESSES)
    const isNeeded = this.#isWanted(`${id}`) && libp2p.getConnections(id).length === 0
    if (!isNeeded || addresses.length === 0 || this.#dialling.has(`${id}`)) return
    const signal = AbortSignal.timeout(DIAL_MS)
    this.#dialling.add(`${id}`)
    signal.addEventListener('abort', () => this.#dialling.delete(`${id}`))
    const named = addresses.map((address) => address.encapsulate(`/p2p/${id}`))
    await libp2p.dial(named, { signal }).catch(() => undefined)
  }
}

const isOnLan = (address: PeerInfo['multiaddrs'][number]): boolean => !isRelayed(address) && scopeOf(address) === 'lan'
