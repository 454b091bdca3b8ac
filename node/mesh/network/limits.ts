/** The limits on everything that a peer can make grow on this node. The figures come from floods in the tests. */

/** Connections accepted per second from one address: a stranger's, or loopback and the operator's ranges. */
export const STRANGER_CONNECTIONS_PER_S = 5
export const TRUSTED_CONNECTIONS_PER_S = 100
/** The most concurrent handshakes from one address. One more aborts the oldest, so idle sockets lock nobody out. */
export const STRANGER_PENDING = 4
export const TRUSTED_PENDING = 100
/** Handshakes under way at once from everywhere. */
export const MAX_PENDING = 256
/** libp2p compares its own pending counter with `===`. Its limit is set above ours so that it never applies. */
export const LIBP2P_MAX_PENDING = 4 * MAX_PENDING
/** Never reached: libp2p has one figure for all addresses, our gater has one per range. */
export const LIBP2P_CONNECTION_THRESHOLD = 1_000_000
export const MAX_CONNECTIONS_PER_PEER = 8
/** Addresses whose rate is remembered; the longest unused is forgotten first. */
export const MAX_TRACKED_ADDRESSES = 10_000
/** Hosts with this many banned ids are refused before any handshake (never the operator's own ranges). */
export const BANNED_IDS_PER_HOST = 3

/**
 * A whole handshake, admission included. Idle sockets are cut by the limits above, so this may suit slow links and busy
 * machines: a mesh whose nodes all start together on two cores would lose connections to a shorter one, and dial again.
 */
export const UPGRADE_TIMEOUT_MS = 10_000
export const INBOUND_NEGOTIATION_TIMEOUT_MS = 3_000
export const OUTBOUND_NEGOTIATION_TIMEOUT_MS = 5_000
export const DIAL_TIMEOUT_MS = 15_000
export const ADDRESS_DIAL_TIMEOUT_MS = 10_000

/** Every connection is pinged this often. It is ended when nothing at all arrives for DEAD_AFTER_MS after a ping. */
export const PING_INTERVAL_MS = 10_000
export const DEAD_AFTER_MS = 20_000

/** In low power, a node keeps this many peers, and the network's timers run this many times slower. */
export const LOW_POWER_PEERS = 2
export const LOW_POWER_SLOWDOWN = 20

export const WATCHDOG_INTERVAL_MS = 200
export const BAN_MS = 30 * 60_000
export const MAX_BAN_MS = 24 * 60 * 60_000
/** A peer's penalty halves in this time. */
export const SCORE_HALF_LIFE_MS = 10 * 60_000
export const MAX_LEDGER_ENTRIES = 10_000

export const MAX_PEER_STORE_PEERS = 5_000
export const MAX_ADDRESSES_PER_PEER = 16
export const MAX_ADDRESS_BYTES = 256
export const PEER_STORE_SWEEP_MS = 10 * 60_000

export const MAX_PROVIDER_RECORDS_PER_PEER = 1_000
export const MAX_PROVIDER_RECORDS = 100_000
/** Values that are kept for others, 10 KiB each at most. A cell publishes up to 1024 names, and one node may do it for all. */
export const MAX_VALUE_RECORDS_PER_PEER = 2_048
export const MAX_VALUE_RECORDS = 16_384

export const MAX_RESERVATIONS_PER_HOST = 4
/** A member opens one stream of this protocol for each reservation and each circuit. */
export const HOP_PROTOCOL = '/libp2p/circuit/relay/0.2.0/hop'
export const MAX_CIRCUITS_PER_SOURCE = 16

/**
 * Addresses do not expire; peer-store-sweep.ts limits their number. libp2p counts an address's age from when it first saw
 * it, so any finite age would also end the addresses that are in daily use.
 */
export const ADDRESS_AGE_MS = Infinity

/** What a peer may send on one stream before it is read. Only streams of blocks grow beyond it (receive-window.ts). */
export const MAX_STREAM_WINDOW_BYTES = 1_048_576
/** What the windows of block streams may have beyond that: on one connection, and on all connections together. */
export const CONNECTION_WINDOW_BUDGET_BYTES = 15 * 1_048_576
export const NODE_WINDOW_BUDGET_BYTES = 64 * 1_048_576
