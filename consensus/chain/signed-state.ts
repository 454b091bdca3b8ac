// Decides which state of another cell a reader believes without waiting for an epoch (adr/0010-reading-without-an-epoch.md).
import type { Codec } from '../../protocols/shared/codec.ts'
import { equalBytes } from '../light/bytes.ts'
import { isBeyondTrust } from './age.ts'
import { signedAttestationCodec, type MemberSignature } from './attestation-codec.ts'
import { cellName, cidBytes, defineCanonical, keys, record, whole } from './fields.ts'
import { MAX_REVOKED_AT_ONCE } from './limits.ts'
import { DOMAIN, type Verify } from './signed-bytes.ts'
import type { MeshState, Operator } from './types.ts'
import { includesKey } from './validators.ts'

/** One state of a cell, and its place among the others. */
export interface CellVersion {
  /** It is 0 for a cell that was never restored or recovered. */
  readonly generation: number
  /** The last epoch that the cell had attested. */
  readonly epoch: number
  /** An index in the cell's log. */
  readonly index: number
  /** The CID of the cell's tree of proofs. */
  readonly root: Uint8Array
  /** The full nodes that the cell has revoked last, which a halted chain cannot tell. */
  readonly revoked: readonly Uint8Array[]
}

/** What the members of a cell sign. */
export interface StateStatement extends CellVersion {
  readonly mesh: Uint8Array
  readonly cell: string
}

export const statementCodec: Codec<StateStatement> = defineCanonical(
  'state of a cell',
  4096,
  record<StateStatement>({
    mesh: cidBytes,
    cell: cellName,
    generation: whole(),
    epoch: whole(),
    index: whole(),
    root: cidBytes,
    revoked: keys(MAX_REVOKED_AT_ONCE),
  }),
)

/** What a reader knows when it judges a statement. */
export interface Reader {
  /** The state after its newest final epoch. */
  readonly state: Pick<MeshState, 'mesh' | 'height' | 'time' | 'policy' | 'revoked' | 'out'>
  /** The cell as that state records it. */
  readonly operator: Operator
  /** The newest version of that cell that the reader has accepted. */
  readonly accepted: CellVersion | undefined
  readonly now: number
  /** Tells of revocations that the state no longer lists, or does not list yet. */
  readonly isRevoked: (key: Uint8Array) => boolean
  readonly verify: Verify
}

export type StateVerdict =
  | { readonly refusal: 'malformed' }
  | {
      readonly refusal?: 'future' | 'generation' | 'expired' | 'older' | 'minority'
      readonly statement: StateStatement
    }

/** The rule of acceptance. The caller must store an accepted statement before it shows anything from it. */
export function judgeState(signed: Uint8Array, reader: Reader): StateVerdict {
  const { state, operator, now, verify } = reader
  const opened = open(signed)
  if (opened === undefined) return { refusal: 'malformed' }
  const { statement, body, signatures } = opened
  if (!equalBytes(statement.mesh, state.mesh) || statement.cell !== operator.cell) return { refusal: 'malformed' }
  // Stolen keys can name any index, so it is the next epoch that must be able to overtake them.
  if (statement.epoch > state.height) return { refusal: 'future', statement }
  if (statement.generation !== (operator.generation ?? 0)) return { refusal: 'generation', statement }
  if (isBeyondTrust(now - state.time, state.policy)) return { refusal: 'expired', statement }
  const floor = newestKnown(operator, reader.accepted)
  const isKnown = floor?.epoch === statement.epoch && floor.index === statement.index
  if (floor !== undefined && !(isKnown ? equalBytes(floor.root, statement.root) : isAfter(statement, floor)))
    return { refusal: 'older', statement }
  const revoked = [
    ...state.out,
    ...state.revoked.filter(({ cell }) => cell === operator.cell).map(({ subject }) => subject),
    ...(floor?.revoked ?? []),
    ...statement.revoked,
  ]
  const counts = ([key, signature]: MemberSignature): boolean =>
    includesKey(operator.members, key) &&
    !revoked.some((one) => equalBytes(one, key)) &&
    !reader.isRevoked(key) &&
    verify(key, DOMAIN.state, body, signature)
  // A revoked member stays in the denominator, or each revocation would make a forgery cheaper.
  return signatures.filter(counts).length * 2 > operator.members.length
    ? { statement }
    : { refusal: 'minority', statement }
}

/** Returns the newer of what the chain and the reader have. The reader accepts nothing older. */
export function newestKnown(operator: Operator, accepted: CellVersion | undefined): CellVersion | undefined {
  const { generation = 0, attested } = operator
  const own = accepted !== undefined && accepted.generation >= generation ? accepted : undefined
  if (attested === undefined) return own
  const recorded = { generation, epoch: attested.epoch, index: attested.index, root: attested.root, revoked: [] }
  const isSame = own?.epoch === recorded.epoch && own.index === recorded.index && equalBytes(own.root, recorded.root)
  return own !== undefined && (isSame || isAfter(own, recorded)) ? own : recorded
}

/** A later epoch outranks a higher generation, because a cell that has left may come back with generation 0. */
export function isAfter(one: CellVersion, other: CellVersion): boolean {
  if (one.generation !== other.generation && one.epoch === other.epoch) return one.generation > other.generation
  return one.epoch > other.epoch || (one.epoch === other.epoch && one.index > other.index)
}

/** The codec refuses a key that signs twice. */
function open(signed: Uint8Array) {
  try {
    const { a: body, s: signatures } = signedAttestationCodec.decode(signed)
    return { statement: statementCodec.decode(body), body, signatures }
  } catch {
    return undefined
  }
}
