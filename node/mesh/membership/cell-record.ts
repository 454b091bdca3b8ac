import type { Certificate, Ticket } from '../../../protocols/admission/index.ts'

/** The part of the cell's agreed state that admission needs. It takes precedence over the node's local knowledge. */
export interface CellRecord {
  isRevoked(peerId: string): boolean
  /** Returns the latest certificate that the cell committed for this key. */
  certificateOf(peerId: string): Certificate | undefined
  /** Whether the cell committed exactly this certificate. A revoked issuer's certificate counts only then. */
  isCommitted(certificate: Certificate): boolean
  /** Whether the cell has granted this node the right `issue`. */
  isGranted(peerId: string): boolean
  /** Asks the cell to grant this node the right `issue`. @throws {CodedError} E_NO_QUORUM */
  grantSelf(): Promise<void>
  /** The member whose successor the ticket invites. The joiner may ask for that member's name. */
  findPredecessor?(ticket: Ticket): string | undefined
  /** The bytes that the nonce of a new ticket must end with, so that a recovery makes earlier tickets void. */
  ticketMark(): Promise<Uint8Array>
  /**
   * Commits a certificate for a ticket's use.
   *
   * @param name - the folded name, which must be unique
   * @returns the certificate that counts, which is the first one committed for this ticket and key
   * @throws {CodedError} E_TICKET_USED, E_TICKET_EXPIRED, E_TICKET_VOID, E_TICKET_RIGHTS, E_NAME_TAKEN, E_CERT_REVOKED,
   * E_ADMISSION_UNAVAILABLE
   */
  issue(ticket: Ticket, certificate: Certificate, name: string): Promise<Certificate>
}
