import type { Certificate, Ticket } from '../../protocols/admission/index.ts'

/** What the cell has agreed on, as far as admission asks: it counts more than what a node knows alone. */
export interface CellRecord {
  isRevoked(peerId: string): boolean
  /** The one that the cell committed for this key last. */
  certificateOf(peerId: string): Certificate | undefined
  /** Whether the cell committed just this certificate: one of an issuer that was revoked counts only then. */
  isCommitted(certificate: Certificate): boolean
  /** Whether the cell has granted this node the right `issue`. */
  isGranted(peerId: string): boolean
  /** Has the cell grant this node the right `issue`. @throws {CodedError} E_NO_QUORUM, E_MEMBER_OUTDATED */
  grantSelf(): Promise<void>
  /** The bytes that the nonce of a new ticket must end with, so that a recovery makes earlier tickets void. */
  ticketMark(): Promise<Uint8Array>
  /**
   * Commits a certificate for a ticket's use.
   *
   * @param name - folded, as nobody else may have it
   * @returns the one that counts: the first that was committed for this ticket and key
   * @throws {CodedError} E_TICKET_USED, E_TICKET_EXPIRED, E_TICKET_VOID, E_TICKET_RIGHTS, E_NAME_TAKEN, E_CERT_REVOKED, E_ADMISSION_UNAVAILABLE
   */
  issue(ticket: Ticket, certificate: Certificate, name: string): Promise<Certificate>
}
