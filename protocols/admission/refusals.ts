import { elsewhere, kairos, suggest, type Advice } from '../shared/advice.ts'
import { CodedError } from '../shared/errors.ts'

export interface Refusal {
  /** What was wrong, true for both sides. */
  message: string
  /** What the refused side can do. */
  hint: string | Advice
  /** What the refusing side can do. */
  refuserHint: string | Advice
}

const NEW_TICKET = suggest`ask a member of the mesh for a new ticket (${elsewhere('invite')}) and ${kairos('join')} with it`
/** The refused command may be `up` or `join`. */
const OTHER_TICKET = suggest`ask a member of the mesh for a new ticket (${elsewhere('invite')}), and repeat the command with it`
const THEIR_TICKET = `if the peer belongs here, give it a new ticket (${kairos('invite')})`
const ATTACK = 'nothing to do, unless the peer is one of yours: then its files are damaged or forged'
const UPDATE = 'run the same release of Kairos on both nodes'
const UPGRADE = 'upgrade the node that runs the earlier release'

const refusal = (message: string, hint: string | Advice, refuserHint: string | Advice): Refusal => ({
  message,
  hint,
  refuserHint,
})

/** Every code with which admission refuses (spec.md, "Refusals"). */
export const REFUSALS = {
  E_MESH_MISMATCH: refusal(
    'the two nodes belong to different meshes',
    'check the address, or join the other mesh with a ticket of it',
    'the peer dials the wrong address or uses another genesis',
  ),
  E_VERSION_UNSUPPORTED: refusal('the releases of the two nodes do not work together', UPGRADE, UPGRADE),
  E_CERT_MISSING: refusal(
    'the node is not a founder, and has presented neither a certificate nor a ticket',
    NEW_TICKET,
    THEIR_TICKET,
  ),
  E_CERT_REVOKED: refusal(
    'the node was revoked, or its certificate comes from a revoked node',
    'ask the operator of the cell; another key needs another ticket',
    `nothing to do: ${kairos('members')} shows who belongs here`,
  ),
  E_MEMBER_LEFT: refusal('the node has left its cell', NEW_TICKET, THEIR_TICKET),
  E_MEMBER_UNCONFIRMED: refusal(
    'the cell was restored or recovered, and its owner has not confirmed the node since',
    suggest`run ${elsewhere('share confirm')} on the restored or recovered node`,
    `if the node still belongs here, run ${kairos('share confirm')}; otherwise remove it with ${kairos('member rm')}`,
  ),
  E_OPERATOR_LEFT: refusal(
    'the operator of the node has left the mesh, or was voted out',
    'stop the node, or ask an operator to admit the cell again',
    `nothing to do: ${kairos('validators')} shows the operators`,
  ),
  E_CERT_EXPIRED: refusal('a certificate in the chain has expired', NEW_TICKET, THEIR_TICKET),
  E_CERT_SIGNATURE: refusal('a certificate was altered or not signed by its issuer', NEW_TICKET, ATTACK),
  E_CERT_DEPTH: refusal(
    'the certificate chain is longer than 4',
    suggest`run ${elsewhere('member grant', ['NODE', 'issue'])} for the inviting node, or ask a node nearer to a founder for a ticket`,
    'invite the peer from a node nearer to a founder',
  ),
  E_CERT_CROSSES_CELLS: refusal(
    'a certificate was issued for a cell that its issuer may not issue for',
    'ask a full node of your own cell for a ticket',
    ATTACK,
  ),
  E_CERT_NOT_FROM_GENESIS: refusal(
    'the certificate chain does not start at a founder of this mesh, or at a node that is known to be granted the right to invite',
    NEW_TICKET,
    suggest`if the peer is a full node that you trust, run ${elsewhere('recover', ['--line'])} there, and accept its line here`,
  ),
  E_CERT_RIGHTS: refusal(
    'a certificate grants more rights than its issuer has',
    'ask a node that has the right',
    ATTACK,
  ),
  E_CERT_SUBJECT: refusal(
    'the certificate belongs to another key',
    'use the key that the certificate was issued for, or join again with this one',
    ATTACK,
  ),
  E_KEY_WEAK: refusal(
    'the key is not a strictly valid ed25519 key',
    `make a new identity with ${kairos('init')}; only ed25519 keys are admitted`,
    'nothing to do: such keys are never admitted',
  ),
  E_TICKET_USED: refusal('the ticket has been used up', OTHER_TICKET, THEIR_TICKET),
  E_TICKET_EXPIRED: refusal('the ticket has expired', OTHER_TICKET, THEIR_TICKET),
  E_TICKET_VOID: refusal(
    'the ticket is void, because its cell has withdrawn it, or was recovered or restored after it was made',
    OTHER_TICKET,
    THEIR_TICKET,
  ),
  E_TICKET_MESH: refusal(
    'the ticket is for another mesh',
    'use a ticket of this mesh',
    'the peer holds a ticket of another mesh',
  ),
  E_TICKET_ALTERED: refusal(
    'the ticket is damaged or was altered',
    'copy the whole ticket again, from `kairos1` to its last character',
    ATTACK,
  ),
  E_TICKET_RIGHTS: refusal(
    'the ticket grants more rights than its issuer has',
    suggest`ask for a ticket from a node that may invite. To invite into a new cell, a node needs the right \`found\`; ${elsewhere('member grant', ['NODE', 'issue'])} lets a node invite into its own cell`,
    'only a full node with the right `issue` can invite into its own cell; inviting a new cell needs the right `found`',
  ),
  E_TICKET_NOT_ISSUER: refusal(
    'a ticket can be redeemed only by the node that signed it, or by a full node of the same cell with the same rights',
    'dial the issuer that the ticket names, or another full node of its cell that may invite',
    'the peer must present the ticket to its issuer, or to a full node of that cell with the same rights',
  ),
  E_PASS_INVALID: refusal(
    'the relay does not know the issuer of the ticket as a full node of the mesh, or the pass was altered',
    'check that the inviting node is running and connected, or ask for a new ticket',
    'nothing to do: the peer was not forwarded',
  ),
  E_PASS_NO_ROUTE: refusal(
    'the relay cannot forward to the node that redeems the ticket',
    'check that the inviting node is running and connected, then try again; the ticket is not used up',
    'nothing to do, unless you invited the peer; in that case, connect the inviting node to this one',
  ),
  E_PASS_BUSY: refusal(
    'the relay has reached its limit of joiners for this ticket or cell',
    'try again in a minute; the ticket is not used up',
    'nothing to do: the limit protects this node',
  ),
  E_NAME_TAKEN: refusal(
    'another node of the mesh has this name',
    'repeat the command with --name NAME; the ticket is not used up',
    'nothing to do: the peer can join under another name',
  ),
  E_TPM_REQUIRED: refusal(
    'the ticket admits only a machine with a TPM',
    'repeat the command with --tpm; the ticket is not used up',
    'nothing to do: the peer can join from a machine with a TPM',
  ),
  E_TPM_UNTRUSTED: refusal(
    'the TPM is not certified by the given roots, or has not proven its key',
    'the roots must include the authority that has signed the TPM’s certificate, which may be an intermediate one',
    'if the machine belongs here, add its manufacturer to the roots and make a new ticket',
  ),
  E_TPM_CHALLENGE: refusal(
    'the TPM must answer a challenge first',
    'try again; the ticket is not used up',
    'nothing to do: the peer comes back with the answer',
  ),
  E_ADMISSION_TIMEOUT: refusal(
    'the admission exchange took too long',
    'check that the other node is alive and reachable, then try again',
    'nothing to do, unless your own peers time out too; then the network or this machine is overloaded',
  ),
  E_ADMISSION_MALFORMED: refusal('the other node does not speak the admission exchange', UPDATE, UPDATE),
  E_ADMISSION_UNAVAILABLE: refusal(
    'the node cannot admit other nodes at the moment',
    'try again later: the ticket is not lost',
    "see this node's log: its cell did not answer in time, its own storage failed, its list of used tickets is full, or it still lacks old revocations",
  ),
} as const satisfies Record<string, Refusal>

export type RefusalCode = keyof typeof REFUSALS

/** An error of our own check, before it is known which side reads it. */
export function refuse(code: RefusalCode, detail?: string, cause?: unknown): CodedError {
  const { message, hint } = REFUSALS[code]
  return new CodedError(code, detail === undefined ? message : `${message}: ${detail}`, { hint, cause })
}

/** A TPM may need longer than a handshake lasts, so its challenge ends the connection like a refusal. */
export class Challenge extends CodedError {
  readonly bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    super('E_TPM_CHALLENGE', REFUSALS.E_TPM_CHALLENGE.message)
    this.bytes = bytes
  }
}

const UNKNOWN = refusal('the other node refused for a reason that this release does not know', UPDATE, UPDATE)
const BY_PEER = 'the peer refused this node'
const BY_US = 'this node refused the peer'
// The upgrader of libp2p rethrows only the message, so code and side must stand in it.
const MARKED = new RegExp(`\\[(E_[A-Z0-9_]+)\\] (${BY_PEER}|${BY_US}): ([^\\n]*)`)

/** The error that an encrypter throws: survives libp2p's rewrapping, `refusalFrom` reads it back. */
export function refusalError(code: string, side: 'local' | 'remote', detail?: string, cause?: unknown): CodedError {
  const { message, hint, refuserHint } = lookUp(code)
  const by = side === 'local' ? BY_US : BY_PEER
  const text = `[${code}] ${by}: ${detail ?? message}`
  return new CodedError(code, text, { hint: side === 'local' ? refuserHint : hint, cause })
}

/**
 * @param error - whatever a dial threw, AggregateErrors and causes included
 * @returns the refusal with its code, message and hint for this side; undefined when there was none
 */
export function refusalFrom(error: unknown, depth = 0): CodedError | undefined {
  if (!(error instanceof Error) || depth > 4) return undefined
  const [, code, by, message] = MARKED.exec(error.message) ?? []
  if (code !== undefined && by !== undefined) {
    const { hint, refuserHint } = lookUp(code)
    return new CodedError(code, `${by}: ${message}`, { hint: by === BY_US ? refuserHint : hint, cause: error })
  }
  const inner = error instanceof AggregateError ? [...error.errors, error.cause] : [error.cause]
  for (const each of inner) {
    const found = refusalFrom(each, depth + 1)
    if (found !== undefined) return found
  }
  return undefined
}

/** Returns the message of a `refusalError` without the mark that carries its code and side. */
export function stripRefusalMark(text: string): string {
  return text.replace(MARKED, '$3')
}

function lookUp(code: string): Refusal {
  return Object.hasOwn(REFUSALS, code) ? REFUSALS[code as RefusalCode] : UNKNOWN
}
