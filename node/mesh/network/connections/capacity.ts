import type { NetworkConfig } from '../types.ts'

const DEFAULT_CONNECTIONS = 1000
const DEFAULT_RESERVATIONS = 128
/** The most connections that a node can have. Every reservation needs one of them. */
export const MOST_CONNECTIONS = 2000

/** A limit that has its default value grows in a large mesh, because one node may serve all sites of its cell. */
export function connectionLimit({ maxConnections }: Pick<NetworkConfig, 'maxConnections'>, isLarge: boolean): number {
  return isLarge && maxConnections === DEFAULT_CONNECTIONS ? MOST_CONNECTIONS : maxConnections
}

/** The number of places at this node's relay, which grows like `connectionLimit`. */
export function reservationLimit({ maxReservations }: { maxReservations: number }, isLarge: boolean): number {
  return isLarge && maxReservations === DEFAULT_RESERVATIONS ? MOST_CONNECTIONS : maxReservations
}
