/** Puts the states in which a node gets no epochs into words. */
import { findHindrance } from '../../../consensus/chain/participation/machine.ts'
import type { Participant } from '../../../consensus/chain/participation/participant.ts'
import { connectTo, FOLLOW_CHAIN, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { aheadOfEpochs } from './wal.ts'

export function explainHindrance(participant: Participant): CodedError | undefined {
  const { state, facts } = participant
  const hindrance = findHindrance(state, facts)
  if (hindrance === undefined) return undefined
  if (hindrance === 'stuck') return explainStuck(participant)
  if (hindrance === 'log-ahead') return aheadOfEpochs(facts.chain.height + 1, facts.logHeight!)
  return new CodedError('E_SYNC_NOBODY', 'no connected node serves epochs', {
    hint: suggest`check with kairos peers that a full node or a witness of the mesh is connected; if one runs at a new address, run ${connectTo({ on: 'fellow' })}`,
  })
}

function explainStuck({ state: { refusal }, facts: { configured, chain, self } }: Participant): CodedError {
  const why = refusal === undefined ? '' : `: ${refusal}`
  const checkpoint = 'the checkpoint that `kairos chain status` prints on a node that you trust'
  if (configured !== undefined && configured.height > chain.height)
    return new CodedError('E_MESH_CHECKPOINT', `the chain cannot continue at epoch ${configured.height} yet${why}`, {
      hint: `unset mesh.checkpoint or set it to ${checkpoint}, and restart this node`,
    })
  return new CodedError('E_SYNC_PRUNED', `this node cannot catch up from epoch ${chain.height} yet${why}`, {
    hint: suggest`connect a full node of the cell ${self.cell} that is up to date, or run ${FOLLOW_CHAIN} with ${checkpoint}`,
  })
}

export function explainDuplicate(): CodedError {
  return new CodedError('E_KEY_TWICE', 'another machine signs epochs with the key of this node', {
    hint: 'stop one of the two permanently; the other votes again after a restart',
  })
}
