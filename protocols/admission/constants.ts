import { fromString } from 'uint8arrays/from-string'

/** Encrypter ids: Noise or TLS, then the admission exchange. A breaking change is a new id. */
export const NOISE_ADMISSION_PROTOCOL = '/kairos/noise/1.0.0'
export const TLS_ADMISSION_PROTOCOL = '/kairos/tls/1.0.0'

/** The stream on which a relay forwards a joiner to a hidden member. */
export const JOINER_PROTOCOL = '/kairos/guest/1.0.0'

/**
 * Noise prologue of both ends. Multistream runs before encryption, so in an open mesh a man in the middle could
 * downgrade two members to plain `/noise`. The id in the transcript prevents that.
 */
export const NOISE_ADMISSION_PROLOGUE = fromString(NOISE_ADMISSION_PROTOCOL)

/** The admission version of this release, and the oldest version that it accepts. */
export const ADMISSION_VERSION = 1
export const MIN_ADMISSION_VERSION = 1
/** The newest version of the chain that this release follows. spec.md, "Exchange", says what each one has added. */
export const CHAIN_VERSION = 9
/** Release 0.9.0 brought this version. A node that announces an earlier one is not admitted. */
export const MIN_CHAIN_VERSION = 9

/**
 * For the handshake and the exchange together, a few round trips. Under the upgrader's own 3 s,
 * so that a stalled peer is cut with a code.
 */
export const ADMISSION_TIMEOUT_MS = 2500
/** How long the refusing side keeps reading, so that a reset does not discard the code. */
export const REFUSAL_LINGER_MS = 500

export const MAX_HELLO_BYTES = 8192
/** The answer to a ticket also carries the genesis. */
export const MAX_WELCOME_BYTES = 49_152
/** The most early muxer data that is buffered from the dialer during a check. More closes the connection. */
export const MAX_BUFFERED_BYTES = 262_144

/** What a relay forwards for one joiner: a handshake and a hello in one direction, and a welcome in the other. */
export const MAX_BYTES_FROM_JOINER = 16_384
export const MAX_BYTES_TO_JOINER = 65_536

export const MAX_CHAIN_DEPTH = 4
/** Chains up to this length are decoded, so that one that is too deep is refused for its depth, not as malformed. */
export const MAX_DECODED_CHAIN = 8
/** The certificates that a hello may show above its chain. */
export const MAX_LINEAGE = 32
export const MAX_CERTIFICATE_BYTES = 1024
/** The rights of a limited member, which must fit its certificate. Each takes two bytes besides its text. */
export const MAX_ALLOW_BYTES = 480
export const MAX_TICKET_BYTES = 5120
export const MAX_TICKET_ADDRESSES = 8
export const MAX_ADDRESS_CHARS = 192
export const MAX_TICKET_USES = 256
/** With the grace of the issuer's ledger this bounds how long a redemption must be remembered. */
export const MAX_TICKET_SECONDS = 30 * 86_400
export const TICKET_NONCE_BYTES = 16
export const TICKET_PREFIX = 'kairos1'
export const LINK_PREFIX = 'kairos://join/'
export const MAX_LABEL_BYTES = 1024

export const MAX_GENESIS_BYTES = 32_768
export const MAX_GENESIS_TEXT_CHARS = 131_072
export const MAX_OPERATORS = 64
export const MAX_FOUNDERS_PER_OPERATOR = 32
/** Σ weights < 2³³, so that weighted Q1.30 sums fit 64 bits (docs/internals/coherence.md P11). */
export const MAX_TOTAL_WEIGHT = 2 ** 33

/** Signature domains: a signature for one purpose is worth nothing for another. */
export const CERTIFICATE_DOMAIN = 'kairos/certificate/1'
export const TICKET_DOMAIN = 'kairos/ticket/1'
export const LABEL_DOMAIN = 'kairos/link-label/1'
export const PASS_DOMAIN = 'kairos/pass/1'

export const DEFAULT_OMEGA = 2 * Math.PI
export const DEFAULT_COLLAPSE_THRESHOLD = 0.95
export const DEFAULT_EPOCH_MS = 1000
