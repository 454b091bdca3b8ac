import { parseCid } from '../../../consensus/light/index.ts'
import type { RecoveryRow } from '../../../consensus/light/recovery.ts'
import { parseProof } from '../../../consensus/tlog/index.ts'
import { elsewhere, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { readBounded, verifyEpochFile, verifyTrusting, type NodeWord, type TrustFlags } from '../../mesh/chain/index.ts'
import type { Io } from '../../base/cli/io.ts'
import { isFixedBy } from './fixed-by.ts'
import { parseOrigin } from './origin.ts'

/** The epoch that fixes the head of a proof. */
export interface Fixed {
  readonly height: number
  readonly time: string
  /** The voting power that signed, and the total voting power. */
  readonly power: number
  readonly total: number
  /** The breaks of the chain on the way to the epoch; absent if there are none. */
  readonly recoveries?: readonly RecoveryRow[]
  /** Absent unless the epoch is believed on the word of a node. */
  readonly trustedNode?: NodeWord
}

/**
 * Checks that an exported epoch has a report which names the head of a proof.
 *
 * @param proof - a proof that has been verified
 * @param flags - without them and without a member here, the mesh that the journal names is trusted
 * @throws {CodedError} E_JOURNAL_PROOF, E_LIGHT_…
 */
export async function verifyFixed(io: Io, proof: string, file: string, flags: TrustFlags): Promise<Fixed> {
  const { checkpoint: head } = parseProof(proof)!
  const bytes = await readBounded(file, suggest`name what ${elsewhere('journal prove', ['--epoch'])} wrote`)
  const mesh = parseCid(parseOrigin(head.origin)!.meshId)
  const { epoch, recoveries, trustedNode } = await verifyTrusting(io, flags, { file: bytes, mesh }, (trust) =>
    verifyEpochFile(bytes, trust),
  )
  const { height, time, certificate } = epoch
  const basis = { ...(recoveries.length > 0 && { recoveries }), ...(trustedNode && { trustedNode }) }
  if (isFixedBy(bytes, head)) return { height, time, power: certificate.power, total: certificate.total, ...basis }
  throw new CodedError('E_JOURNAL_PROOF', `${file}: no report in epoch ${height} names the head of this proof`, {
    hint: suggest`create both together: ${elsewhere('journal prove', ['INDEX', '-o', 'FILE', '--epoch', 'FILE'])}`,
  })
}
