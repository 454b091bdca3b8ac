// What a node does when its own state says that it has left its cell.
import { configurationOf, memberOf, rosterEntry, type Tree } from '../../../../consensus/cell-state/index.ts'
import { elsewhere, JOIN_AGAIN, suggest } from '../../../../protocols/shared/advice.ts'
import { certificateCodec, founderOf, type Certificate } from '../../../../protocols/admission/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { hasVote, originOf, type Place } from './membership-queries.ts'

type Departure = 'unfinished' | 'left' | 'invited again'

/** @returns undefined if the node has not left. An `unfinished` departure still needs the node's vote. */
export function departureOf(
  tree: Tree,
  place: Place & { certificate: Certificate | undefined },
): Departure | undefined {
  const { self, genesis, certificate } = place
  const entry = rosterEntry(tree, originOf(place), self.peerId)
  if (entry?.status !== 'left') return undefined
  const isNew = (own: Certificate): boolean =>
    entry.certificate === undefined
      ? founderOf(genesis, self.peerId) !== undefined || own.issued > entry.since
      : Buffer.compare(certificateCodec.encode(own), entry.certificate) !== 0
  if (certificate !== undefined && isNew(certificate)) return 'invited again'
  return hasVote(configurationOf(tree), memberOf(tree, self.peerId)!.id) ? 'unfinished' : 'left'
}

const RETURN_HINT = suggest`to join again, run ${elsewhere('invite')} on a member of the cell and ${JOIN_AGAIN} in this directory, which keeps its data`

/** @param consequence - what the node cannot do */
export function hasLeft(cell: string, consequence: string): CodedError {
  return new CodedError('E_MEMBER_LEFT', `this node has left the cell ${cell}, so it ${consequence}`, {
    hint: RETURN_HINT,
  })
}
