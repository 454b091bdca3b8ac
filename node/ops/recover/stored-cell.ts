import {
  configurationOf,
  generationOf,
  isLeftBehind,
  memberOf,
  countListedPins,
  roster,
  sleeps,
  stateOf,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { certificateCodec } from '../../../protocols/admission/index.ts'
import type { Rescue } from '../../base/host/rescue.ts'
import { originOf } from '../../mesh/cell/index.ts'
import type { Member, StoredCell } from './routes.ts'

/** Reads what a recovery needs from the state of a running or a stopped node. */
export function storedCell(
  rescue: Partial<Rescue>,
  tree: Tree,
  place: Parameters<typeof originOf>[0],
  isConnected: (peerId: string) => boolean,
): StoredCell {
  const self = place.self.peerId
  const { applied } = stateOf(tree)
  return {
    members: [...roster(tree, originOf(place))].map(({ peerId, name, status, rights, certificate }) => ({
      peerId,
      name: name || peerId,
      status,
      rights,
      inviter: certificate ? certificateCodec.decode(certificate).issuer : null,
      seat: seatOf(tree, peerId),
      isJoining: seatOf(tree, peerId) === 'learner' && !sleeps(tree, peerId),
      copies: countListedPins(tree, peerId),
      isSelf: peerId === self,
      isConnected: peerId === self || isConnected(peerId),
    })),
    generation: generationOf(tree)?.number ?? 0,
    folders: rescue.listFolderOwners?.(tree) ?? [],
    appliedIndex: applied.index,
    changed: new Date(applied.time).toISOString(),
    pinsElsewhere: countListedPins(tree) - countListedPins(tree, self),
  }
}

/** A removed member keeps its vote until the cell has changed its configuration. */
function seatOf(tree: Tree, peerId: string): Member['seat'] {
  const member = memberOf(tree, peerId)
  if (member === undefined) return 'none'
  if (configurationOf(tree).voters.includes(member.id)) return 'voter'
  if (member.status !== 'removed') return 'learner'
  return isLeftBehind(tree, peerId) ? 'left-behind' : 'none'
}
