/** Puts the states in which a node gets no epochs into words. */
import { findHindrance } from '../../../consensus/chain/participation/machine.ts'
import type { Participant } from '../../../consensus/chain/participation/participant.ts'
import type { MeshState } from '../../../consensus/chain/types.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { connectTo, elsewhere, FOLLOW_CHAIN, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { describeAbsent, missingQuorum, type Naming } from './documents.ts'
import { halted } from './recovery/problems.ts'
import type { HaltReport } from './types.ts'
import { aheadOfEpochs } from './wal.ts'

export function explainHindrance(participant: Participant, mesh: MeshState, naming: Naming): CodedError | undefined {
  const { state, facts } = participant
  const hindrance = findHindrance(state, facts)
  if (hindrance === undefined) return undefined
  if (hindrance === 'stuck') return explainStuck(participant)
  if (hindrance === 'log-ahead') return aheadOfEpochs(facts.chain.height + 1, facts.logHeight!)
  const absent = mesh.operators.length > 1 ? describeAbsent(mesh, naming) : undefined
  const why = absent === undefined ? '' : `, and the chain has halted unless this node is cut off: ${absent}`
  return new CodedError('E_SYNC_NOBODY', `no connected node serves epochs${why}`, {
    hint: suggest`check with ${kairos('peers', '')} that a full node or a witness of the mesh is connected; if one runs at a new address, run ${connectTo({ on: 'fellow' })}`,
  })
}

function explainStuck({ state: { refusal }, facts: { configured, chain, self } }: Participant): CodedError {
  const why = refusal === undefined ? '' : `: ${refusal}`
  const checkpoint = suggest`the checkpoint that ${elsewhere('chain status')} prints on a node that you trust`
  if (configured !== undefined && configured.height > chain.height)
    return new CodedError('E_MESH_CHECKPOINT', `the chain cannot continue at epoch ${configured.height} yet${why}`, {
      hint: suggest`unset mesh.checkpoint or set it to ${checkpoint}, and restart this node`,
    })
  return new CodedError('E_SYNC_PRUNED', `this node cannot catch up from epoch ${chain.height} yet${why}`, {
    hint: suggest`connect a full node of the cell ${self.cell} that is up to date, or run ${FOLLOW_CHAIN} with ${checkpoint}`,
  })
}

/** The report has only keys, so no text of a peer reaches the user. */
export function explainReport({ absent, silenceMs }: HaltReport, state: MeshState, naming: Naming): CodedError {
  const isConnected = (key: Uint8Array): boolean => !absent.some((one) => equalBytes(one, key))
  return missingQuorum(state, { ...naming, isConnected }) ?? halted(silenceMs)
}

export function explainDuplicate(): CodedError {
  return new CodedError('E_KEY_TWICE', 'another machine signs epochs with the key of this node', {
    hint: 'stop one of the two permanently; the other votes again after a restart',
  })
}
