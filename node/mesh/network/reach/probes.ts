import { randomBytes } from 'node:crypto'
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Connection } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import {
  askDialBack,
  DIAL_BACK_TIMEOUT_MS,
  MAX_DIAL_BACK_PORTS,
  NONCE_BYTES,
  readDialBackLine,
} from '../../../../protocols/reach/index.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { AddressRanges, hostOf, isWebRtc } from '../addresses/address-range.ts'
import { scopeOf, scopeOfHost, tcpAddress, tcpPortOf } from '../addresses/address-scope.ts'
import { dialBackHostOf, isDialBackPort } from './dial-back.ts'
import type { OwnAddresses } from './own-addresses.ts'
import type { Evidence } from './verdict.ts'

const MEMBERS_OF_EACH_KIND = 2
const ASK_AGAIN_MS = 60_000
/** The wait after a request that was declined or not answered. */
const RETRY_MS = 15_000

interface Kind extends Omit<Evidence, 'outcome'> {
  /** 4 or 6; 0 for a member that was dialled by a DNS name. */
  family: number
}

interface Probe extends Kind {
  /** Undefined while the member has given no usable answer. */
  outcome: Evidence['outcome'] | undefined
  dueMs: number
  /** The nonce of the latest request. */
  nonce: string
  ports: number[]
  /** The ports on which the latest nonce has arrived. */
  arrived: Set<number>
  /** This node's address as the member sees it. */
  host: string | undefined
  confirmed: Multiaddr[]
}

export interface ProbesInit {
  own: OwnAddresses
  signal: AbortSignal
  isPunched(connection: Connection): boolean
  onChange(): void
}

/** Asks a few members to dial this node back, and keeps the results for as long as they are connected. */
export class Probes {
  readonly #init: ProbesInit
  readonly #probes = new Map<Connection, Probe>()
  readonly #kinds = new WeakMap<Connection, Kind | undefined>()

  constructor(init: ProbesInit) {
    this.#init = init
  }

  evidence(): Evidence[] {
    return [...this.#probes.values()].flatMap(({ scope, isNeighbour, outcome }) =>
      outcome === undefined ? [] : [{ scope, isNeighbour, outcome }],
    )
  }

  confirmed(): Multiaddr[] {
    return [...this.#probes.values()].flatMap(({ confirmed }) => confirmed)
  }

  /** Forgets closed connections, and sends the requests that are due. */
  update(connections: Connection[]): void {
    for (const connection of this.#probes.keys()) if (connection.status !== 'open') this.#probes.delete(connection)
    const others = connections.filter(
      (one) => !this.#probes.has(one) && one.status === 'open' && one.direct && this.#kindOf(one) !== undefined,
    )
    for (const connection of others) this.#consider(connection)
    const due = [...this.#probes].filter(([, { dueMs }]) => dueMs <= performance.now())
    for (const [connection, probe] of due) {
      void this.#ask(this.#nextMember(connection, probe, others), probe).finally(this.#init.onChange)
    }
  }

  /** Makes all requests due, because the node has a new address. */
  expire(): void {
    for (const probe of this.#probes.values()) if (probe.dueMs < Infinity) probe.dueMs = 0
  }

  /** @returns whether the first bytes of an inbound socket were a dial-back, whoever asked for it */
  arrived(bytes: Uint8Array): boolean {
    const line = readDialBackLine(bytes)
    if (line === undefined) return false
    const probe = [...this.#probes.values()].find(({ nonce }) => nonce === line.nonce)
    if (probe?.ports.includes(line.port) === true) {
      probe.arrived.add(line.port)
      confirm(probe)
      this.#init.onChange()
    }
    return true
  }

  /** @returns undefined for a member on this machine or behind WebRTC, which has nothing to tell */
  #kindOf(connection: Connection): Kind | undefined {
    if (!this.#kinds.has(connection)) {
      const [host = '', scope] = [hostOf(connection.remoteAddr), scopeOf(connection.remoteAddr)]
      const isSilent = scope === 'machine' || isWebRtc(connection.remoteAddr)
      const kind = isSilent ? undefined : { scope, isNeighbour: ownSubnets().has(host), family: isIP(host) }
      this.#kinds.set(connection, kind)
    }
    return this.#kinds.get(connection)
  }

  /** After a failure another member of the same kind is asked, so that a few liars cannot keep this node hidden. */
  #nextMember(connection: Connection, probe: Probe, others: Connection[]): Connection {
    if (probe.outcome === 'reached' || probe.outcome === 'pending') return connection
    const free = others.filter((other) => !this.#probes.has(other) && isAlike(probe, this.#kindOf(other)!))
    const next = free[Math.floor(Math.random() * free.length)] ?? connection
    this.#probes.delete(connection)
    this.#probes.set(next, probe)
    return next
  }

  #consider(connection: Connection): void {
    const kind = this.#kindOf(connection)!
    if ([...this.#probes.values()].filter((probe) => isAlike(probe, kind)).length >= MEMBERS_OF_EACH_KIND) return
    const unasked = { nonce: '', ports: [], arrived: new Set<number>(), host: undefined, confirmed: [] }
    this.#probes.set(connection, { ...kind, ...unasked, outcome: 'pending', dueMs: 0 })
  }

  async #ask(connection: Connection, probe: Probe): Promise<void> {
    const nonce = randomBytes(NONCE_BYTES)
    const ports = this.#ports()
    Object.assign(probe, { nonce: nonce.toString('hex'), ports, arrived: new Set(), dueMs: Infinity })
    const canAsk = ports.length > 0 && (probe.family === 0 || dialBackHostOf(connection) !== undefined)
    const request = canAsk ? askDialBack(connection, { nonce, ports }, this.#init.signal) : undefined
    const answer = await request?.catch(() => undefined)
    if (answer?.type !== 'dialling' || isIP(answer.host) === 0 || answer.host.includes('%')) {
      if (probe.confirmed.length === 0) probe.outcome = this.#guess(connection, probe)
      probe.dueMs = performance.now() + RETRY_MS
      return
    }
    probe.host = answer.host
    confirm(probe)
    this.#init.onChange()
    await rest(DIAL_BACK_TIMEOUT_MS, this.#init.signal)
    if (probe.arrived.size === 0) {
      probe.confirmed = []
      probe.outcome = this.#isVouchedFor(probe) ? 'reached' : 'failed'
    }
    probe.dueMs = performance.now() + ASK_AGAIN_MS
  }

  #ports(): number[] {
    const { own } = this.#init
    const addresses = [...own.configured, ...own.learnt.mapped, ...own.listening()]
    const ports = addresses.filter((address) => scopeOf(address) !== 'machine').map(tcpPortOf)
    return [...new Set(ports.filter((port) => port !== undefined).filter(isDialBackPort))].slice(0, MAX_DIAL_BACK_PORTS)
  }

  /** Judges by the addresses alone, for a member that does not dial back. */
  #guess(connection: Connection, probe: Probe): Probe['outcome'] {
    const { own, isPunched } = this.#init
    if ((connection.direction === 'inbound' && !isPunched(connection)) || this.#isVouchedFor(probe)) return 'reached'
    const scopes = [...own.configured, ...own.learnt.mapped, ...own.listening()].map(scopeOf)
    return scopes.includes('internet') || scopes.includes(probe.scope) ? undefined : 'failed'
  }

  /** A dial-back cannot test a DNS name or a load balancer in `network.announce`, so the operator is believed. */
  #isVouchedFor({ scope, host }: Probe): boolean {
    const announced = this.#init.own.configured.filter((address) => scopeOf(address) === scope)
    const isTested = (address: Multiaddr): boolean =>
      host !== undefined && hostOf(address) === host && isDialBackPort(tcpPortOf(address) ?? 0)
    return announced.length > 0 && !announced.some(isTested)
  }
}

function isAlike(a: Kind, b: Kind): boolean {
  return a.scope === b.scope && a.isNeighbour === b.isNeighbour && a.family === b.family
}

/** The line may arrive before the answer, or after its time is up. */
function confirm(probe: Probe): void {
  const { host, arrived } = probe
  if (arrived.size === 0) return
  probe.outcome = 'reached'
  if (host !== undefined && scopeOfHost(host) === probe.scope)
    probe.confirmed = [...arrived].map((port) => tcpAddress(host, port))
}

function ownSubnets(): AddressRanges {
  try {
    const addresses = Object.values(networkInterfaces()).flatMap((entries) => entries ?? [])
    return new AddressRanges(addresses.flatMap(({ cidr }) => cidr ?? []))
  } catch {
    // Some sandboxes refuse to list interfaces. Every member then counts as far away.
    return new AddressRanges([])
  }
}
