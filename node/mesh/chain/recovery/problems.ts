import { withWeight } from '../../../../consensus/chain/sites.ts'
import type { MeshState, Obstacle, ReportedRecovery } from '../../../../consensus/chain/index.ts'
import { cidText } from '../../../../consensus/light/text.ts'
import {
  command,
  elsewhere,
  kairos,
  phrase,
  RECOVER,
  suggest,
  type Advice,
} from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Naming } from '../documents.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'

export function checkpointText({ height, value }: Pick<ReportedRecovery, 'height' | 'value'>): string {
  return `${height}:${cidText(value)}`
}

export function recoverCommand(without: readonly string[]): string {
  return `${kairos('chain recover', '')}${without.length === 0 ? '' : ` --without ${without.join(' ')}`}`
}

/** The cells of which no full node is connected. */
export function absentCells({ operators }: MeshState, { isConnected, reachesCell }: Naming): string[] {
  // A member that sleeps, or that has recovered its cell, is not among the signers.
  return withWeight(operators)
    .filter(({ cell, members }) => !members.some(isConnected) && !reachesCell?.(cell))
    .map(({ cell }) => cell)
}

export const WAY_OUT = suggest`if they are gone for good, ${RECOVER} finds the way out`

export function halted(silenceMs: number): CodedError {
  return new CodedError('E_MESH_HALTED', `no epoch has become final for ${Math.floor(silenceMs / 1000)} s`, {
    hint: suggest`${elsewhere('validators')} on a validator shows which validators are missing; ${WAY_OUT}`,
  })
}

export function recovering(without: readonly string[], waiting: readonly string[]): CodedError {
  const terms = without.length === 0 ? '' : ` without ${without.join(', ')}`
  const reasons = waiting.length === 0 ? '' : `: ${waiting.slice(0, 3).join('; ')}`
  return new CodedError('E_CHAIN_RECOVERING', `a recovery${terms} is under way${reasons}`, {
    hint: `${kairos('chain status')} shows what it is waiting for`,
  })
}

export function undecided(): CodedError {
  return new CodedError('E_MESH_HALTED', 'this cell was restored with old epochs, and it had invited another cell', {
    hint: suggest`connect this node to a node of another operator; if no other operator is left, run ${RECOVER}`,
  })
}

export function abstaining({ height }: MeshState): CodedError {
  const message = `this node may have voted on epoch ${height + 1} and has no record of it, and the other validators are too few to decide that epoch without this node`
  return new CodedError('E_MESH_WAL_AHEAD', message, {
    hint: suggest`if this lasts, run ${RECOVER}; no epoch is lost`,
  })
}

export function leftBehind(told: ReportedRecovery, { height }: MeshState, { named }: Naming): CodedError {
  const follow = height < told.height ? suggest` or ${command('chain follow', [checkpointText(told)])}` : ''
  const message =
    `the node ${named(told.by.key).name} of cell ${told.by.cell} follows a recovery of the chain after epoch ${told.after}, ` +
    'which this operator has not signed'
  return new CodedError('E_CHAIN_RECOVERED', message, {
    hint: suggest`ask the other operators whether the recovery is genuine; if it is, run ${RECOVER}${follow}`,
  })
}

export function forgotten({ by, after }: ReportedRecovery, { named }: Naming): CodedError {
  const message = `the node ${named(by.key).name} of cell ${by.cell} has continued the chain from epoch ${after}, before this operator joined`
  return new CodedError('E_CHAIN_RECOVERED', message, {
    hint: suggest`do not follow that chain; run ${RECOVER} on a full node, which says how to bring that node back`,
    details: { kind: 'operator-forgotten', values: [peerIdOf(by.key)] },
  })
}

/** @param without - the terms of the recovery that is under way */
export function obstacleText(
  obstacle: Obstacle,
  own: string,
  without: readonly string[],
  { named }: Naming,
): string | Advice {
  if (obstacle.kind === 'catching-up') return 'this node is asking other nodes for later epochs'
  const { cell } = obstacle
  switch (obstacle.kind) {
    case 'operator':
      return cell === own ? 'this node is not a voting member of its cell yet' : `the cell ${cell} has not agreed yet`
    case 'invalid':
      return `cell ${cell} names members or validators that the chain does not accept`
    case 'floor': {
      const leaveOut =
        cell === own ? `remove it with ${kairos('member rm')}` : `run \`${recoverCommand([...without, cell].sort())}\``
      return `${named(obstacle.key).name} of cell ${cell} asks for a recovery at epoch ${obstacle.floor}, but the elapsed time explains at most ${obstacle.limit}: check the clocks of the signers; if they are right and this lasts, ${leaveOut}`
    }
    case 'absent':
      return phrase(
        `${named(obstacle.key).name} of cell ${cell} does not take part: start it, or remove it with ${kairos('member rm --lost')}`,
        command('member rm', [peerIdOf(obstacle.key), '--lost'], {
          if: 'lost',
          ...(cell !== own && { on: 'cells', names: [cell] }),
        }),
      )
    case 'elsewhere':
      return suggest`${named(obstacle.key).name} of cell ${cell} is at another epoch than this node; if this lasts and ${elsewhere('doctor')} there has no remedy, its cell can remove it with ${elsewhere('member rm')}`
    case 'unsigned':
      return `${named(obstacle.key).name} of cell ${cell} has not signed yet`
    case 'unaccepted': {
      const accept = `${recoverCommand(without)} --accept ${peerIdOf(obstacle.key)}`
      return `${named(obstacle.key).name} speaks for cell ${cell} with different members than the chain lists; if its operator confirms that, run \`${accept}\``
    }
  }
}
