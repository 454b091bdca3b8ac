import { refused, unreachable, type ErrorTable } from '../../../base/host/error-kinds.ts'

/** Sources outside the mesh. */
export const ERRORS: ErrorTable = {
  E_DNSLINK_FAILED: unreachable('The DNSLink of a domain could not be resolved; the message says why.'),
  E_NO_SOURCES: refused('The node has no outside source, because ipfs.gateways and ipfs.routers are empty.'),
  E_SOURCES_FAILED: unreachable('No outside source supplied the content; the message names each source.'),
}
