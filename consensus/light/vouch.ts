import { equalBytes } from './bytes.ts'
import { decodeExport, readEpoch, readHop } from './file.ts'
import { broken, foreign, requireFresh, requireOverlap, verifyTarget, type Trusted, type TrustPolicy } from './skip.ts'
import type { Checkpoint } from './text.ts'
import { along } from './verify-export.ts'

/**
 * Verifies an exported epoch by validators that the reader already trusts, wherever the file's path begins. An earlier
 * epoch is as good as a later one if more than a third of them have signed it, because one of those is honest.
 *
 * @returns the epoch as a checkpoint for `verifyExport`
 * @throws {CodedError} as `verifyExport`
 */
export function vouchFrom(trusted: Trusted, file: Uint8Array, policy: TrustPolicy): Checkpoint {
  const content = decodeExport(file)
  const target = readEpoch(content)
  const { height, mesh, recovery } = target.header
  if (height > trusted.height) {
    const hops = content.path.map(readHop).filter(({ header }) => header.height > trusted.height)
    along(trusted, hops, target, policy)
  } else if (!equalBytes(target.cid, trusted.cid)) {
    if (!equalBytes(mesh, trusted.mesh)) throw foreign(mesh, trusted.mesh)
    const isAcross = height >= (trusted.recovered ?? 0) && recovery?.height !== trusted.recovered
    if (height === trusted.height || isAcross)
      throw broken(height, 'the trusted history has a different epoch at that height')
    requireFresh(trusted, policy)
    requireOverlap(trusted, height, verifyTarget(target, policy))
  }
  return { height, cid: target.cid }
}
