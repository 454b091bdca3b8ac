import type { CommitCertificate } from '../../wasm/bft/types.ts'
import { checkChain, openBlock, rememberBlock, stateAfter, unreadable, type OpenedBlock } from './block.ts'
import { checkCertificate, isExtended, witnessesOf } from './certificate.ts'
import { certificateCodec } from './certificate-codec.ts'
import { hasEarlyClocks } from './clocks.ts'
import { reportersAfter } from './reports.ts'
import type { Verify, VerifyAside } from './signed-bytes.ts'
import type { EpochHeader, MeshState } from './types.ts'

/** An epoch that follows on a state and is final, and the state after it. */
export interface Followed {
  readonly header: EpochHeader
  readonly value: Uint8Array
  readonly certificate: CommitCertificate
  readonly state: MeshState
}

/** Bytes of a block and of its certificate. Only a node that serves no epochs may accept a thin block. */
export type Final = readonly [block: Uint8Array, certificate: Uint8Array, mayBeThin?: boolean]

/** @returns the epoch after `state` without checking its signatures, or the code of the first rule that it breaks */
export function readNext(
  state: MeshState,
  [bytes, , mayBeThin]: Final,
): { block: OpenedBlock; after: MeshState } | string {
  try {
    const block = openBlock(bytes, mayBeThin)
    if (typeof block === 'string') return block
    const chain = checkChain(state, block.header)
    if (chain !== undefined) return chain
    if (block.header.time <= state.time) return 'E_EPOCH_TIME'
    const after = stateAfter(state, block)
    if (typeof after === 'string') return after
    rememberBlock(bytes, block)
    return { block, after }
  } catch (error) {
    return unreadable(error)
  }
}

/**
 * Verifies an epoch that was decided elsewhere. The header must chain to the state, its lists be those that it links
 * to, and more than 2/3 of the power have signed it, each signature strictly valid. What the signers checked before
 * they signed (signatures in the lists, the numbers) is not checked again: their certificate stands for it. The vote
 * extensions are checked if all are present, because the next block's builder needs them. Otherwise they are stripped.
 *
 * @returns the code of the first rule that it breaks
 */
export function checkFinal(state: MeshState, final: Final, verify: Verify): Followed | string {
  const next = readNext(state, final)
  if (typeof next === 'string') return next
  const { header, value } = next.block
  try {
    const certificate = certificateCodec.decode(final[1])
    const code = checkCertificate(state, certificate, { height: header.height, value }, verify)
    if (code !== undefined) return code
    const known = { header, value, state: next.after }
    if (!isWhole(certificate)) return { ...known, certificate: plain(certificate) }
    return isBuildable(state, certificate, verify) ? { ...known, certificate } : 'E_EPOCH_EXTENSION'
  } catch (error) {
    return unreadable(error)
  }
}

/**
 * As {@link checkFinal}, with all its signatures checked at once: first all other rules, as if each signature were
 * valid, then whether they are.
 */
export async function checkFinalAside(state: MeshState, final: Final, verify: VerifyAside): Promise<Followed | string> {
  const claims: Parameters<Verify>[] = []
  const result = checkFinal(state, final, (...claim) => claims.push(claim) > 0)
  if (typeof result === 'string') return result
  const answers = await Promise.all(claims.map((claim) => verify(...claim)))
  if (answers.every(Boolean)) return result
  // Find out which rule is broken. The claims come in the same order as before.
  let next = 0
  return checkFinal(state, final, () => answers[next++] === true)
}

/**
 * Whether the next block can carry the certificate. A validator that decides alone may hold an extension that no other
 * would accept. If that arrived here by sync, no further block could be built.
 */
function isBuildable(state: MeshState, certificate: CommitCertificate, verify: Verify): boolean {
  const witnesses = witnessesOf(certificate, state.validators, reportersAfter(state).length)
  return (
    witnesses !== undefined && !hasEarlyClocks(witnesses, state.policy) && isExtended(state.mesh, certificate, verify)
  )
}

/** Whether the certificate includes its signers' vote extensions. */
export function isWhole({ signatures }: CommitCertificate): boolean {
  return signatures.every(({ extension }) => extension !== undefined)
}

/** Strips the vote extensions, leaving only the decision. */
export function plain(certificate: CommitCertificate): CommitCertificate {
  const signatures = certificate.signatures.map(({ validator, signature }) => ({ validator, signature }))
  return { ...certificate, signatures }
}
