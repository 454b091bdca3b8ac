import { command, elsewhere, suggest } from '../../../../protocols/shared/advice.ts'
import { bad, diagnosed, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { describeEstranged, listEstranged, type EstrangedParts } from './estranged.ts'

/** What `doctor` says about recoveries of the cell; nothing if there has been none. */
export function checkGeneration(parts: Pick<Parts, 'cell'> & EstrangedParts): Finding[] {
  const { cell } = parts
  if (cell === undefined) return []
  const [estranged] = listEstranged(parts)
  if (estranged !== undefined) {
    const message = `the cell is split: ${describeEstranged(estranged)}`
    return [diagnosed(warning('cell generation', message, suggest`see what ${elsewhere('doctor')} says on that node`))]
  }
  const rivals = cell.generations.list().filter(({ hasLeader }) => hasLeader)
  if (rivals.length > 0) {
    const message = `${namesIn(rivals)} runs ${rivals.every(({ isLater }) => isLater) ? 'a later' : 'another'} generation of this cell`
    const remedy = 'choose one of the histories, as the manual says under Recovery'
    return rivals.some(({ pausesWrites }) => pausesWrites)
      ? [diagnosed(bad('cell generation', `${message}, so writes are paused`, remedy))]
      : [diagnosed(warning('cell generation', message, remedy))]
  }
  const { generation, leftBehind } = cell.status
  if (generation === 0) return []
  if (leftBehind.length === 0) return [good('cell generation', `generation ${generation}; no old member is left`)]
  return [
    diagnosed(
      warning(
        'cell generation',
        `generation ${generation} left ${namesIn(leftBehind)} behind; old members can form a second cell until they rejoin`,
        suggest`start them, and see what ${command('doctor', [], { on: 'nodes' })} says there`,
      ),
    ),
  ]
}

function namesIn(members: readonly { name: string }[]): string {
  return members.map(({ name }) => name).join(', ')
}
