// The relay library builds circuits on a peer's oldest connection, adds listeners for them and marks them as limited.
// Its server keeps the places of peers that have left, and cannot change their number.
// Related upstream: libp2p/js-libp2p#2833, libp2p/js-libp2p#3601
// Tests: test/integration/mesh/network/relay.test.ts, test/integration/mesh/network/hidden.test.ts
import type { Connection, Libp2p, PeerId, Transport, Upgrader } from '@libp2p/interface'
import type {
  CircuitRelayServerComponents,
  CircuitRelayService,
  CircuitRelayTransportComponents,
} from '@libp2p/circuit-relay-v2'
import { hostOf } from '../addresses/address-range.ts'
import { MAX_CIRCUITS_PER_SOURCE } from '../limits.ts'
import { isAnswering } from '../connections/liveness.ts'
import { componentsOf, replacing } from './libp2p.ts'
import type { RelayConfig } from '../types.ts'

type RelayComponents = CircuitRelayTransportComponents & { upgrader: Upgrader }

/** This filter reports every relay as already seen, so the library never chooses one. reach/reservations.ts chooses. */
const SEEN_ALL = { has: () => true, add: () => undefined, remove: () => undefined }

/**
 * Dials through relays, and accepts connections that come through them.
 *
 * The relay cuts a connection at its limits whatever we call it here. Called "limited", libp2p would dial a
 * new circuit for each stream to such a peer, and could not answer one that has no address (adr/0001).
 */
export async function relayTransport(): Promise<(components: RelayComponents) => Transport> {
  const { circuitRelayTransport } = await import('@libp2p/circuit-relay-v2')
  const make = circuitRelayTransport({
    discoveryFilter: SEEN_ALL,
    reservationCompletionTimeout: 10_000,
    // The library drops the requests that wait whenever one of them succeeds.
    reservationConcurrency: 8,
  })
  return (components) =>
    make(
      replacing(components, {
        upgrader: unlimited(components.upgrader),
        connectionManager: bestFirst(components.connectionManager),
        // The library would add a listener for each circuit from a member at which this node has no reservation.
        transportManager: replacing(components.transportManager, { listen: async () => undefined }),
      }),
    )
}

function unlimited(upgrader: Upgrader): Upgrader {
  return replacing(upgrader, {
    upgradeInbound: (connection: never, options: object) =>
      upgrader.upgradeInbound(connection, { ...options, limits: undefined } as never),
    upgradeOutbound: (connection: never, options: object) =>
      upgrader.upgradeOutbound(connection, { ...options, limits: undefined } as never),
  })
}

/** The library builds a circuit on a peer's oldest connection, which may be dead or be relayed itself. */
function bestFirst<Manager extends { getConnections(peer?: PeerId): Connection[] }>(manager: Manager): Manager {
  const getConnections = (peer?: PeerId): Connection[] =>
    manager
      .getConnections(peer)
      .filter(({ direct }) => direct)
      .reverse()
      .sort((a, b) => Number(isAnswering(b)) - Number(isAnswering(a)))
  return replacing(manager, { getConnections })
}

/**
 * Serves members only, since admission lets nobody else in; the gater adds limits per address and source. The server never
 * dials: a circuit leads only to a member that is connected and has reserved a place.
 */
export async function relayServer(
  config: RelayConfig,
): Promise<(components: CircuitRelayServerComponents) => CircuitRelayService> {
  const { circuitRelayServer } = await import('@libp2p/circuit-relay-v2')
  const make = circuitRelayServer({
    hopTimeout: 10_000,
    maxInboundHopStreams: 2 * MAX_CIRCUITS_PER_SOURCE,
    maxOutboundStopStreams: 4 * MAX_CIRCUITS_PER_SOURCE,
    reservations: {
      maxReservations: config.maxReservations,
      reservationTtl: 3_600_000,
      applyDefaultLimit: true,
      defaultDurationLimit: config.maxDurationMs,
      defaultDataLimit: BigInt(config.maxDataBytes),
    },
  })
  return (components) => {
    // A renewal becomes a new reservation: the library cannot cancel the timer of one that it has renewed twice.
    const denyInboundRelayReservation = async (peerId: PeerId): Promise<boolean> => {
      const isDenied = (await components.connectionGater.denyInboundRelayReservation?.(peerId)) === true
      releaseReservation(service, peerId)
      return isDenied
    }
    const connectionGater = replacing(components.connectionGater, { denyInboundRelayReservation })
    const connectionManager = bestFirst(components.connectionManager)
    const service: CircuitRelayService = make(replacing(components, { connectionGater, connectionManager }))
    return service
  }
}

/** The library has no public way to change the number of places. */
export function limitReservations(service: CircuitRelayService | undefined, most: number): void {
  if (service === undefined) return
  const { reservationStore } = service as unknown as { reservationStore: { maxReservations: number } }
  reservationStore.maxReservations = most
}

/** Frees the place of a member that has left. The library would keep it for the rest of its hour. */
export function releaseReservation(service: CircuitRelayService | undefined, peerId: PeerId): void {
  service?.reservations.get(peerId)?.signal.clear()
  service?.reservations.delete(peerId)
}

/** The server's reservations as the gater counts them. */
export function* reservationsOf(
  service: CircuitRelayService | undefined,
): Generator<{ peerId: string; host: string | undefined }> {
  for (const [peerId, { addr }] of service?.reservations ?? []) yield { peerId: peerId.toString(), host: hostOf(addr) }
}

/** The client side of @libp2p/circuit-relay-v2. It renews a reservation, and forgets it when its connection closes. */
interface ReservationStore {
  addRelay(relay: PeerId, type: 'configured'): Promise<unknown>
  getReservation(relay: PeerId): { addrs: Uint8Array[] } | undefined
}

export function reservationStoreOf(libp2p: Libp2p): ReservationStore {
  const transports = componentsOf(libp2p).transportManager.getTransports()
  const circuit = transports.find((transport) => 'reservationStore' in transport)
  return (circuit as unknown as { reservationStore: ReservationStore }).reservationStore
}
