import type { MessageStream, PeerId } from '@libp2p/interface'

/** What a node does in the mesh; `node/base/host/roles.ts` lists the services of each. */
export type Role = 'full' | 'light' | 'witness' | 'relay'

/** `issue`: sign certificates for one's own cell. `found`: bring a new cell. Only full nodes have rights. */
export type Right = 'issue' | 'found'

/** What an admitted peer is, proven by genesis or by its certificate chain. */
export interface Member {
  peerId: string
  name: string
  cell: string
  role: Role
  rights: Right[]
  /** Only on a limited light node: all that it may do, as `ACTION` or `ACTION:PREFIX`. */
  allow?: string[]
}

/** The public entry that a founder hands to whoever writes the genesis. */
export interface Founder {
  peerId: string
  name: string
  role: Role
  cell: string
}

/** One operator owns one cell; weight belongs to the operator, however many nodes it runs. */
export interface GenesisOperator {
  name: string
  cell: string
  /** Whole, ≥ 1; Σ < 2³³ (docs/internals/coherence.md P11). */
  weight: number
  founders: { peerId: string; name: string; role: Role }[]
}

/** The document whose CID is the mesh id. */
export interface Genesis {
  /** New meshes have version 4. An earlier version starts the chain without some of today's rules (`genesisState`). */
  version: 1 | 2 | 3 | 4
  /** The mesh's name, for people. */
  name: string
  /** Unix milliseconds. */
  created: number
  /** What the sites compare their signals with, from version 4. */
  reference?: 'auto' | 'mesh' | 'oscillator'
  /** Before version 4, whether the founders chose the reference `auto`. It admits no stranger. */
  open?: boolean
  /** Angular frequency ω of the mesh's oscillator, rad/s, > 0. */
  omega: number
  /** I_c: phase-locked when |T|² reaches it, 0 < I_c < 1. */
  collapseThreshold: number
  /** Pace of the epochs, milliseconds. */
  epochMs: number
  /** The first policy's time between epochs while nothing changes, from version 3. Without it, ten times `epochMs`. */
  idleEpochMs?: number
  operators: GenesisOperator[]
}

/** A statement by `issuer` that the key `subject` is a node of `cell`. Times are Unix milliseconds. */
export interface Certificate {
  mesh: string
  subject: string
  name: string
  cell: string
  role: Role
  rights: Right[]
  allow?: string[]
  issuer: string
  issued: number
  expires?: number
  signature: Uint8Array
}

/** A promise by `issuer` to certify whoever shows it. Times are Unix milliseconds. */
export interface Ticket {
  mesh: string
  issuer: string
  cell: string
  role: Role
  rights: Right[]
  allow?: string[]
  /** Only a machine with a TPM may redeem the ticket. This is the digest of the roots that the cell has agreed on. */
  tpm?: string
  expires: number
  uses: number
  nonce: Uint8Array
  /** Where the ticket can be redeemed, and its pass. `routesOf` and `passOf` read them. */
  addresses: string[]
  /** The issuer's own chain, empty for a founder. */
  chain: Certificate[]
  signature: Uint8Array
}

/** The names that a link shows to a person before the person joins. */
export interface Label {
  inviter: string
  mesh: string
  folder?: { id: string; name: string; as: 'owner' | 'writer' | 'reader' }
}

/** Asks relays to forward its holder to the cell of `issuer`. It admits nobody. */
export interface Pass {
  mesh: string
  issuer: string
  /** Unix milliseconds, the same as in the ticket. */
  expires: number
  signature: Uint8Array
}

/** What a joiner sends to a relay instead of a hello. */
export interface ForwardRequest {
  pass: Pass
  /** The peer id of the member that is to redeem the ticket. */
  to: string
}

/** What a joiner shows of its TPM (node/extras/mesh/attest/spec.md). */
export interface TpmEvidence {
  certificate: Uint8Array
  key: Uint8Array
  /** The answer to the challenge that an earlier connection has brought. */
  proof?: Uint8Array
}

/** What the two ends of a new connection tell each other. */
export interface Hello {
  mesh: string
  /** Admission protocol version of the sender. */
  version: number
  /** The newest version of the chain that the sender can follow. A sender that names none follows version 1. */
  chainVersion?: number
  name: string
  /** From the certificate signed by a founder to the sender's own; absent or empty for a founder. */
  chain?: Certificate[]
  /** The certificates by which earlier full nodes admitted the first issuer of `chain`, oldest first. */
  lineage?: Certificate[]
  /** Bytes of a ticket to redeem; only in a dialer's hello. */
  ticket?: Uint8Array
  /** Only with a ticket that requires a TPM. */
  tpm?: TpmEvidence
  /** Only in the answer to a ticket. */
  welcome?: Welcome
  /** Only with a welcome. */
  hints?: Hints
}

/** What a redeemer tells the new node. It is only the redeemer's word, and proves nothing. */
export interface Hints {
  /** Where other members listen, each as `ADDRESS/p2p/PEER`. */
  addresses: string[]
  /** The redeemer's `kairos.omega`. */
  omega: number
  /** The redeemer's `kairos.coherence_threshold`. */
  threshold: number
}

/** What a successful check of a hello gives. */
export interface Admission {
  member: Member
  /** Unix milliseconds of the earliest expiry in the chain; absent if no certificate expires. */
  expires?: number
  /** When a ticket was redeemed: the redeemer's new chain, and the genesis that it may not know yet. */
  welcome?: Welcome
  hints?: Hints
}

export interface Welcome {
  certificate: Certificate[]
  genesis: Genesis
}

export interface RefusalInfo {
  /** Absent when the peer was cut before it proved its key. */
  peerId?: string
  code: string
  /** Who refused: this node (`local`) or the other one (`remote`). */
  side: 'local' | 'remote'
  message: string
  /** What failed on this node. It may name local paths, so it is only logged. */
  cause?: string
}

/** What the encrypter asks of the node. */
export interface AdmissionHost {
  /** This node's hello as a dialer. The listener's answer is the same without the ticket. */
  hello(): Hello
  /**
   * Checks the other side's hello. As a listener it also redeems its ticket: durable before it resolves.
   *
   * @throws {CodedError} with a code of refusals.ts: told to the other side. Anything else is
   *   this node's own failure: the other side reads E_ADMISSION_UNAVAILABLE.
   */
  admit(remote: PeerId, hello: Hello): Promise<Admission>
  /** Called on both sides when both have agreed, before the muxer starts. */
  accepted(remote: PeerId, admission: Admission): void
  refused(info: RefusalInfo): void
  /** Only on a joiner: its TPM must answer this before it dials again. */
  challenged?(challenge: Uint8Array): void
  /**
   * Only on a node that forwards joiners: checks the pass and opens a stream to the member.
   *
   * @throws {CodedError} as `admit` does
   */
  forward?(request: ForwardRequest, signal: AbortSignal): Promise<MessageStream>
  /** Only on a joiner that dials a relay: the relay gets the pass, and the member `to` gets the hello. */
  via?: { pass: Pass; to: PeerId }
}
