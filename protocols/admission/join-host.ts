import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { ADMISSION_VERSION, CHAIN_VERSION, MIN_ADMISSION_VERSION, MIN_CHAIN_VERSION } from './constants.ts'
import { ticketCodec } from './codec.ts'
import { founderOf, meshIdOf, parseGenesis } from './genesis.ts'
import { refuse } from './refusals.ts'
import type {
  Admission,
  AdmissionHost,
  Certificate,
  Genesis,
  Hello,
  Hints,
  Member,
  Ticket,
  TpmEvidence,
} from './types.ts'
import { ANY_ROOT, checkChain, expiryOf } from './verify-chain.ts'

export interface JoinHostInit {
  /** From `parseTicket`. */
  ticket: Ticket
  /** The key that joins. */
  self: PeerId
  /** Name of the joining node, kept in its certificate. */
  name: string
  /** Unix milliseconds. */
  now?: () => number
  /** For a ticket that requires a TPM. */
  tpm?: { evidence: TpmEvidence; challenged(challenge: Uint8Array): void }
}

/** What a node must keep to be a member. */
export interface Joined {
  genesis: Genesis
  chain: Certificate[]
  hints?: Hints
}

/**
 * The admission host of a node that is not a member yet. It dials the issuer of its ticket, or another full node of the
 * issuer's cell, once; genesis comes with the answer and is believed only if its CID is the ticket's mesh id.
 *
 * @returns the host for the encrypter, and `joined`: what to keep, once the dial has resolved
 */
export function joinHost(init: JoinHostInit): { host: AdmissionHost; joined: () => Joined | undefined } {
  const { ticket, self, name, tpm, now = Date.now } = init
  let pending: Joined | undefined
  let joined: Joined | undefined
  return {
    joined: () => joined,
    host: {
      hello: () => ({
        mesh: ticket.mesh,
        version: ADMISSION_VERSION,
        chainVersion: CHAIN_VERSION,
        name,
        ticket: ticketCodec.encode(ticket),
        ...(tpm && { tpm: tpm.evidence }),
      }),
      challenged: (challenge) => tpm?.challenged(challenge),
      admit: async (remote, hello) => {
        const { admission, mine } = checkWelcome(hello, { ticket, self, remote, now: now() })
        pending = mine
        return admission
      },
      accepted: () => {
        joined = pending
      },
      refused: () => undefined,
    },
  }
}

interface WelcomeContext {
  ticket: Ticket
  self: PeerId
  remote: PeerId
  now: number
}

function checkWelcome(
  hello: Hello,
  { ticket, self, remote, now }: WelcomeContext,
): { admission: Admission; mine: Joined } {
  checkVersion(hello)
  if (hello.mesh !== ticket.mesh) throw refuse('E_MESH_MISMATCH')
  if (hello.welcome === undefined) throw refuse('E_ADMISSION_MALFORMED', 'the peer sent no certificate for the ticket')
  const genesis = parseGenesis(hello.welcome.genesis)
  if (meshIdOf(genesis) !== ticket.mesh) throw refuse('E_MESH_MISMATCH', 'the genesis does not match the ticket')
  const chain = hello.chain ?? []
  // The joiner cannot know the cell's grants. It believes the node that its user or the ticket named, which could sign itself.
  const member = checkChain(genesis, chain, remote, now, ANY_ROOT)
  if (!redeems(member, ticket, genesis, now)) throw refuse('E_TICKET_NOT_ISSUER', `its issuer is ${ticket.issuer}`)
  checkChainVersion(hello, member.name)
  const given = checkChain(genesis, hello.welcome.certificate, self, now, ANY_ROOT)
  // A founder that joins again is what the genesis says, whatever the ticket gives.
  if (founderOf(genesis, given.peerId) === undefined && !isGrantOf(ticket, given))
    throw refuse('E_ADMISSION_MALFORMED', 'the certificate does not match the ticket')
  const mine = { genesis, chain: hello.welcome.certificate, ...(hello.hints && { hints: hello.hints }) }
  return { admission: { member, ...optionalExpiry(chain) }, mine }
}

function isGrantOf({ cell, role, rights, allow }: Ticket, given: Member): boolean {
  const isAll = rights.length === given.rights.length && rights.every((right) => given.rights.includes(right))
  return isAll && given.cell === cell && given.role === role && JSON.stringify(given.allow) === JSON.stringify(allow)
}

/** A ticket is redeemed by its issuer or by any full node of the issuer's cell, since they agree on who has used it. */
function redeems(member: Member, ticket: Ticket, genesis: Genesis, now: number): boolean {
  if (member.peerId === ticket.issuer) return true
  const issuer = checkChain(genesis, ticket.chain, peerIdFromString(ticket.issuer), now, ANY_ROOT)
  return member.role === 'full' && member.cell === issuer.cell
}

/** @throws {CodedError} E_VERSION_UNSUPPORTED */
export function checkVersion({ version }: Hello): void {
  if (version < MIN_ADMISSION_VERSION || version > ADMISSION_VERSION) {
    throw refuse(
      'E_VERSION_UNSUPPORTED',
      `the peer speaks ${version}, this node ${MIN_ADMISSION_VERSION}–${ADMISSION_VERSION}`,
    )
  }
}

/**
 * A node that cannot follow the chain would ban its peers for epochs and reports that it cannot read.
 *
 * @param needed - the version that the chain's current policy needs
 * @throws {CodedError} E_VERSION_UNSUPPORTED
 */
export function checkChainVersion({ chainVersion = 1 }: Hello, name: string, needed = MIN_CHAIN_VERSION): void {
  if (chainVersion >= Math.max(needed, MIN_CHAIN_VERSION)) return
  const release = chainVersion < MIN_CHAIN_VERSION ? 'before 0.9.0' : 'that cannot follow the chain of this mesh'
  throw refuse('E_VERSION_UNSUPPORTED', `${name} runs a release ${release}; upgrade it`)
}

export function optionalExpiry(chain: readonly Certificate[]): { expires?: number } {
  const expires = expiryOf(chain)
  return expires === undefined ? {} : { expires }
}
