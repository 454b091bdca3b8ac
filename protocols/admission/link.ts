/** A link is a ticket that an application can open. Its label has the names that the ticket lacks. */
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { base32 } from 'multiformats/bases/base32'
import { encode } from '../shared/dag-cbor.ts'
import { sign, verify } from '../shared/signature.ts'
import { labelCodec } from './codec.ts'
import { LABEL_DOMAIN, LINK_PREFIX } from './constants.ts'
import { strictKeyFrom } from './keys.ts'
import { refuse } from './refusals.ts'
import { parseTicket } from './ticket.ts'
import type { Label, Ticket } from './types.ts'

const signedPart = (ticket: Ticket, label: Label): Uint8Array => encode([ticket.signature, label])

/** @param key - the key that signed the ticket */
export async function formatLink(key: Ed25519PrivateKey, ticket: string, label: Label): Promise<string> {
  const signature = await sign(key, LABEL_DOMAIN, signedPart(parseTicket(ticket), label))
  return `${LINK_PREFIX}${ticket}/${base32.baseEncode(labelCodec.encode({ label, signature }))}`
}

/**
 * @param text - the part of the link after the ticket and its slash
 * @throws {CodedError} E_TICKET_ALTERED unless the ticket's issuer signed this label for this ticket
 */
export function parseLabel(ticket: Ticket, text: string): Label {
  try {
    const { label, signature } = labelCodec.decode(base32.baseDecode(text))
    if (verify(strictKeyFrom(ticket.issuer), LABEL_DOMAIN, signedPart(ticket, label), signature)) return label
  } catch {
    // A label that cannot be decoded is refused like one with a wrong signature.
  }
  throw refuse('E_TICKET_ALTERED')
}
