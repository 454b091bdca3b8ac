import { stateCodec } from '../../../../consensus/chain/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { cidText, verifyExport } from '../../../../consensus/light/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { verifyBytes } from '../../../../protocols/shared/signature.ts'
import { formerSigners, type ProofTrust } from '../../../mesh/chain/index.ts'
import { openStatement, proofFile, type SignedStatement } from './statement.ts'

/** The node that wrote the file may have been a little behind the signers. */
const MAX_EPOCHS_AHEAD = 16

export interface VerifiedProof {
  mesh: { id: string; name: string }
  /** The enclosed epoch as HEIGHT:CID. */
  checkpoint: string
  cells: { cell: string; signer: string; time: string; epoch: number; versions: string[] }[]
}

/** Verifies offline that a member of each cell said that its cell was stable. @throws {CodedError} E_STABLE_FILE, E_LIGHT_* */
export function verifyProof(file: Uint8Array, trust: ProofTrust): VerifiedProof {
  const proof = decodeProof(file)
  const { mesh, name, header, cid, content } = verifyExport(proof.epoch, { ...trust, verify: verifyBytes })
  const cells = checkStatements(proof.statements, content.state)
  if (proof.statements.some(({ key }) => trust.isFormer?.(key))) throw formerSigners()
  return { mesh: { id: cidText(mesh), name }, checkpoint: `${header.height}:${cidText(cid)}`, cells }
}

/** @param state - the encoded state of the chain that an exported epoch holds. @throws {CodedError} E_STABLE_FILE */
export function checkStatements(
  statements: readonly SignedStatement[],
  state: Uint8Array | null,
): VerifiedProof['cells'] {
  if (state === null) throw invalidProof('its epoch does not list the members of the cells')
  const { operators, height, mesh } = stateCodec.decode(state)
  const opened = statements.map((signed) => {
    const statement = openStatement(signed)
    if (statement === undefined) throw invalidProof('a signature is wrong')
    return { ...statement, key: signed.key }
  })
  if (opened.some((one) => one.mesh !== cidText(mesh) || !equalBytes(one.nonce, opened[0]!.nonce)))
    throw invalidProof('its statements do not all answer the same request in this mesh')
  return operators.map(({ cell, members }) => {
    const own = opened.find((one) => one.cell === cell && members.some((key) => equalBytes(key, one.key)))
    if (own === undefined) throw invalidProof(`no member of cell ${cell} has signed it`)
    if (own.missing.length > 0) throw invalidProof(`cell ${cell} was not stable`)
    // An older epoch could list a member that had been removed, or lack a cell that had been added.
    if (own.epoch > height + 1 + MAX_EPOCHS_AHEAD) throw invalidProof('its epoch is older than its statements')
    const { epoch, versions } = own
    return { cell, signer: peerIdOf(own.key), time: new Date(own.time).toISOString(), epoch, versions }
  })
}

/** @returns the exported epoch in a proof of stability. @throws {CodedError} E_STABLE_FILE */
export function epochIn(file: Uint8Array): Uint8Array {
  return decodeProof(file).epoch
}

function decodeProof(file: Uint8Array): ReturnType<typeof proofFile.decode> {
  try {
    return proofFile.decode(file)
  } catch (cause) {
    throw new CodedError('E_STABLE_FILE', 'the file is not a proof of stability, or it is damaged', {
      hint: `name a file that ${kairos('stable -o')} wrote`,
      cause,
    })
  }
}

function invalidProof(reason: string): CodedError {
  return new CodedError('E_STABLE_FILE', `the file proves nothing: ${reason}`, { hint: 'it is damaged or forged' })
}
