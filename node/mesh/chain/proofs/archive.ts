import { checkCertificate } from '../../../../consensus/chain/certificate.ts'
import { certificateCodec, openBlock, plain, validatorsCodec } from '../../../../consensus/chain/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { verify } from '../../../../protocols/shared/signature.ts'
import type { ChainStore, StoredEpoch } from '../chain.ts'

/** Yields the unverified blocks that are kept for a height outside the chain's store. */
export type EpochArchive = (height: number) => AsyncIterable<Uint8Array>

type Kept = Pick<ChainStore, 'epoch' | 'set' | 'landmarks'>

/**
 * Restores a pruned epoch. A validator set that this node knows must have signed it.
 *
 * @throws {CodedError} E_EPOCH_UNKNOWN if the archive has the epoch, and nothing proves it
 */
export async function archivedEpoch(
  archive: EpochArchive,
  kept: Kept,
  mesh: Uint8Array,
  height: number,
): Promise<StoredEpoch | undefined> {
  let isPinned = false
  for await (const block of archive(height)) {
    const opened = openBlock(block)
    if (typeof opened === 'string' || !equalBytes(opened.header.mesh, mesh)) continue
    isPinned = true
    const [{ value }, set] = [opened, await kept.set(opened.header.validators)]
    if (set === undefined) continue
    const signers = { mesh, validators: validatorsCodec.decode(set) }
    for await (const certificate of certificatesOf(archive, kept, height))
      if (checkCertificate(signers, certificate, { height, value }, verify) === undefined)
        return { value, block, certificate: certificateCodec.encode(plain(certificate)) }
  }
  if (!isPinned) return undefined
  throw new CodedError(
    'E_EPOCH_UNKNOWN',
    `epoch ${height} is pinned, but its signatures or its validators are not kept here`,
    {
      hint: `the signatures are in epoch ${height + 1}, so pin that too; or ask an older member of the cell, or a witness`,
    },
  )
}

/** The next epoch carries the certificate. That of a segment's last epoch is also a landmark. */
async function* certificatesOf(archive: EpochArchive, kept: Kept, height: number) {
  const carried = (block: Uint8Array) => {
    const opened = openBlock(block)
    return typeof opened === 'string' || opened.precommits === null ? [] : [opened.precommits]
  }
  const landmark = await kept.landmarks.get(height)
  if (landmark !== undefined) yield certificateCodec.decode(landmark.certificate)
  const next = await kept.epoch(height + 1)
  if (next !== undefined) yield* carried(next.block)
  for await (const block of archive(height + 1)) yield* carried(block)
}
