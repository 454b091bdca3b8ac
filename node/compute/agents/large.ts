// Large values need version 6 of the cell's commands. Everything else uses version 5, which every member knows.
import { execute } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { MAX_BATCH_BYTES, MAX_BOX_BYTES } from './limits.ts'
import { hasParts } from './parts.ts'
import { data, mail } from './records.ts'
import { agentSend, agentSendLarge, agentSteps, agentStepsLarge, sizeOf } from './steps/step-commands.ts'
import type { Letter, Step } from './steps/step-commands.ts'

/** @param excess - what an earlier release would have answered @throws {CodedError} that error, naming the member */
export async function requireLarge(cell: Pick<CellState, 'requireKnown'>, excess: Error): Promise<void> {
  try {
    await cell.requireKnown(agentStepsLarge.type)
  } catch (cause) {
    if (codeOf(cause) !== 'E_MEMBER_OUTDATED') throw cause
    const message = `${excess.message} until every member of the cell is upgraded: ${messageOf(cause)}`
    throw new CodedError(codeOf(excess), message, { hint: (cause as CodedError).hint })
  }
}

export async function submitSteps(cell: CellState, items: Step[]): Promise<string> {
  const { tree } = cell
  const needsParts = ({ agent, writes, sends, mail: consumed }: Step): boolean =>
    [...writes, ...sends].some(([, box]) => box !== null && box.length > MAX_BOX_BYTES) ||
    hasParts(tree, data, agent) ||
    (consumed !== null && hasParts(tree, mail, agent))
  if (items.some(needsParts)) return execute(cell, agentStepsLarge, { items })
  if (sizeOf(items[0]!) <= MAX_BATCH_BYTES) return execute(cell, agentSteps, { items })
  // The size is an upper bound, so a step within the earlier limits may come here too.
  return execute(cell, agentStepsLarge, { items }).catch((error: unknown) =>
    codeOf(error) === 'E_MEMBER_OUTDATED' ? execute(cell, agentSteps, { items }) : Promise.reject(error),
  )
}

export function submitLetters(cell: CellState, items: Letter[]): Promise<string> {
  return execute(cell, items.some(({ message }) => message.length > MAX_BOX_BYTES) ? agentSendLarge : agentSend, {
    items,
  })
}
