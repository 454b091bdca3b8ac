import type { QueryAnswer } from '../../base/host/query-topic.ts'
import type { RecordOperations } from './types.ts'

/** The number of epochs in one answer. */
const MAX_EPOCHS = 100

/** Answers `kairos query epochs` with the newest epoch, unless the peer asks for others. */
export function answerEpochs(mesh: Pick<RecordOperations, 'epochs'>): QueryAnswer {
  return ({ from, limit }) => {
    const count = clamp(limit, 1, MAX_EPOCHS)
    return mesh.epochs(
      from === undefined ? { limit: count } : { from: clamp(from, 1, Number.MAX_SAFE_INTEGER), limit: count },
    )
  }
}

function clamp(given: unknown, min: number, max: number): number {
  const number = Math.trunc(Number(given ?? min))
  return number >= min ? Math.min(number, max) : min
}
