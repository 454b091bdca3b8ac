import { randomInt } from 'node:crypto'
import { isIPv4 } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { ComponentLogger } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import type { Service } from '../../../base/host/service.ts'
import { hostOf } from '../addresses/address-range.ts'
import { scopeOf, scopeOfHost, tcpAddress, tcpPortOf } from '../addresses/address-scope.ts'
import type { PortMappingState } from '../types.ts'
import { callGateway, findGateways, RouterRefusal, textOf, type Gateway } from './upnp.ts'

/** The mapping of a node that was killed ends after this time. */
const LEASE_S = 3_600
/** Much shorter than the lease, because a router that restarts forgets its mappings. */
const RENEW_MS = 60_000
const RETRY_MS = 15_000
const UNMAP_TIMEOUT_MS = 2_000
const PORT_ATTEMPTS = 4
const PORT_IS_TAKEN = 718
const ONLY_PERMANENT_LEASES = 725

/** Tests replace these. */
export const LAN = {
  findGateways,
  /** Returns the IPv4 addresses of this machine. */
  hosts: (): string[] =>
    Object.values(networkInterfaces()).flatMap((all = []) =>
      all.flatMap(({ address }) => (isIPv4(address) ? address : [])),
    ),
}

export interface PortMappingInit {
  logger: ComponentLogger
  listening(): Multiaddr[]
  /** The only port of the router that is of use. By default any will do. */
  externalPort?: number
  /** The public address that leads to this node, or none. */
  onMapped(addresses: Multiaddr[]): void
}

interface Mapping {
  gateway: Gateway
  port: number
  externalPort: number
}

interface Router extends Omit<Mapping, 'externalPort'> {
  /** The public address. */
  host: string
}

/** Asks the home router by UPnP to forward a port to this node, for as long as the node runs. */
export class PortMapping implements Service {
  readonly name = 'port-mapping'
  state: PortMappingState = { state: 'searching' }
  /** Whether the last attempt found a router with a public address, which then refused the port. */
  isRefused = false
  readonly #init: PortMappingInit
  readonly #stopped = new AbortController()
  #mapping: Mapping | undefined
  #running: Promise<void> | undefined

  constructor(init: PortMappingInit) {
    this.#init = init
  }

  async start(): Promise<void> {
    this.#running = this.#run()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
    const mapping = this.#mapping
    this.#mapping = undefined
    if (mapping === undefined) return
    const signal = AbortSignal.timeout(UNMAP_TIMEOUT_MS)
    await callGateway(mapping.gateway, 'DeletePortMapping', keyOf(mapping.externalPort), signal).catch(() => undefined)
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped
    const log = this.#init.logger.forComponent('kairos:upnp')
    while (!signal.aborted) {
      try {
        const address = await this.#map(signal)
        this.state = { state: 'mapped', address: address.toString() }
        this.#init.onMapped([address])
      } catch (error) {
        if (signal.aborted) return
        if (this.state.state !== 'failed') log.error('no port is mapped: %s', messageOf(error))
        this.state = { state: 'failed', reason: messageOf(error) }
        this.#init.onMapped([])
      }
      await rest(this.state.state === 'mapped' ? RENEW_MS : RETRY_MS, signal)
    }
  }

  /** The router is looked for each time: the machine may have moved, and a restarted router may have another URL. */
  async #map(signal: AbortSignal): Promise<Multiaddr> {
    this.isRefused = false
    const routers = await findRouters(this.#init.listening(), signal)
    const { externalPort: required } = this.#init
    const failures: unknown[] = []
    for (const { gateway, port, host } of routers) {
      let externalPort = required ?? this.#mapping?.externalPort ?? port
      for (let left = required === undefined ? PORT_ATTEMPTS : 1; left > 0; left--) {
        try {
          await add({ gateway, port, externalPort }, signal)
          this.#mapping = { gateway, port, externalPort }
          return tcpAddress(host, externalPort)
        } catch (error) {
          failures.push(error)
          // Routers do not agree on the number with which they forbid a port.
          if (!(error instanceof RouterRefusal)) break
          // A renewal that fails in passing must not leave its mapping behind.
          const isRenewal = this.state.state === 'mapped' && externalPort === this.#mapping?.externalPort
          if (isRenewal && error.number !== PORT_IS_TAKEN) break
          externalPort = randomInt(10_000, 20_000)
        }
      }
    }
    this.isRefused = failures.some((error) => error instanceof RouterRefusal)
    if (required === undefined || !isRefusal(failures[0], PORT_IS_TAKEN)) throw failures[0]
    throw new CodedError('E_UPNP', `the router uses its port ${required} for something else`)
  }
}

/** Finds the WAN services that have a public address. @throws {CodedError} E_UPNP if there is none */
export async function findRouters(listening: Multiaddr[], signal: AbortSignal): Promise<Router[]> {
  const sockets = listening.flatMap((address) => {
    const [host = '', port] = [hostOf(address), tcpPortOf(address)]
    return isIPv4(host) && port !== undefined && scopeOf(address) === 'lan' ? [{ host, port }] : []
  })
  if (sockets.length === 0) throw new CodedError('E_UPNP', 'network.listen has no IPv4 address on a LAN')
  const gateways = await Promise.all(sockets.map(({ host }) => LAN.findGateways(host, signal)))
  const answered: Router[] = []
  let failure: unknown = new CodedError('E_UPNP', 'no router answers on the LAN')
  for (const [at, { port }] of sockets.entries())
    for (const gateway of gateways[at]!)
      await callGateway(gateway, 'GetExternalIPAddress', {}, signal).then(
        (answer) => answered.push({ gateway, port, host: textOf(answer, 'NewExternalIPAddress') ?? '' }),
        (error: unknown) => (failure = error),
      )
  if (answered.length === 0) throw failure
  const routers = answered.filter(({ host }) => isIPv4(host) && host !== '0.0.0.0' && scopeOfHost(host) === 'internet')
  if (routers.length > 0) return routers
  throw new CodedError('E_UPNP', 'the router has no public address itself, so a port on it would not help', {
    details: { kind: 'no-public-address' },
  })
}

async function add({ gateway, port, externalPort }: Mapping, signal: AbortSignal): Promise<void> {
  const target = { NewInternalPort: port, NewInternalClient: gateway.client, NewEnabled: 1 }
  const leased = (seconds: number): Promise<string> => {
    const lease = { NewPortMappingDescription: 'kairos', NewLeaseDuration: seconds }
    return callGateway(gateway, 'AddPortMapping', { ...keyOf(externalPort), ...target, ...lease }, signal)
  }
  await leased(LEASE_S).catch((error: unknown) =>
    isRefusal(error, ONLY_PERMANENT_LEASES) ? leased(0) : Promise.reject(error),
  )
}

function keyOf(externalPort: number): Record<string, string | number> {
  return { NewRemoteHost: '', NewExternalPort: externalPort, NewProtocol: 'TCP' }
}

function isRefusal(error: unknown, number: number): boolean {
  return error instanceof RouterRefusal && error.number === number
}
