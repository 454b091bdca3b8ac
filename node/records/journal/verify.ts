import { parseVerifierKey, wordOf } from '../../../consensus/tlog/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { checkProof } from './check-proof.ts'
import { readEntry } from './entries.ts'
import { rowOf } from './entry-row.ts'
import { parseOrigin } from './origin.ts'
import type { JournalRow } from './schemas.ts'

export interface Proven {
  readonly row: JournalRow
  /** The journal's size at the signed checkpoint. */
  readonly size: number
  readonly peerId: string
  readonly meshId: string
  /** The witnesses that cosigned: peer ids for those of the mesh, and names for those whose keys were given. */
  readonly witnesses: readonly string[]
}

/**
 * Verifies a proof and returns what it proves.
 *
 * @param keys - verifier keys of witnesses beyond the mesh
 * @throws {CodedError} E_JOURNAL_PROOF, naming what is wrong; E_JOURNAL_UNSIGNED if one of `keys` has not signed;
 * E_USAGE for an invalid witness key
 */
export function verifyProof(text: string, file: string, keys: readonly string[] = []): Proven {
  const { index, entry, checkpoint, peerId, meshId, witnesses: ofMesh } = checkProof(text, file)
  const others = keys.flatMap((text) => {
    const witness = parseVerifierKey(text)
    if (witness?.kind !== 'timed')
      throw new CodedError('E_USAGE', `${text} is not the verifier key of a witness`, {
        hint: 'give the key as the witness’s operator publishes it, such as witness.example/w+1a2b3c4d+BBk…',
      })
    if (!wordOf(checkpoint.note, witness))
      throw new CodedError(
        'E_JOURNAL_UNSIGNED',
        `${file}: the proof has no valid signature of the witness ${witness.name}`,
        {
          hint: `check the key, or have the proof made again once the witness has signed; ${kairos('journal head')} shows that`,
        },
      )
    return ofMesh.includes(parseOrigin(witness.name)?.peerId ?? '') ? [] : [witness.name]
  })
  const witnesses = [...new Set([...ofMesh, ...others])]
  return { row: rowOf(index, readEntry(entry)), size: checkpoint.size, peerId, meshId, witnesses }
}
