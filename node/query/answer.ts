import type { Operations } from '../operations.ts'
import { localStatuses } from '../pins/status.ts'
import type { QueryParams, QueryTopic } from './routes.ts'

/** Points of history in one answer: a row stays far under its 64 KiB. */
const MAX_HISTORY = 100
/** Epochs in one answer. */
const MAX_EPOCHS = 100

export interface Question {
  what: QueryTopic
  params: QueryParams
  signal: AbortSignal
}

/** The documents that this node's own operator sees, as far as they concern others. */
export async function* answer(operations: Operations, { what, params, signal }: Question): AsyncGenerator<unknown> {
  if (what === 'status') yield await operations.status()
  if (what === 'peers') yield* await operations.peers()
  if (what === 'coherence') yield ownCoherence(operations, Number(params['history'] ?? 0))
  if (what === 'journal' || what === 'witness' || what === 'practice') yield* operations.answersOf(what)
  if (what === 'issuers') yield* operations.answersOf(what)
  if (what === 'names') yield* operations.answersOf(what, params)
  if (what === 'epochs') yield* operations.mesh.epochs(epochsOf(params))
  if (what === 'pins') yield* localStatuses(operations.pins, params, signal)
}

/** The newest one unless told. What a peer asks is brought into bounds. */
function epochsOf({ from, limit }: QueryParams): { from?: number; limit: number } {
  const count = clamp(limit, 1, MAX_EPOCHS)
  return from === undefined ? { limit: count } : { from: clamp(from, 1, Number.MAX_SAFE_INTEGER), limit: count }
}

function clamp(given: unknown, min: number, max: number): number {
  const number = Math.trunc(Number(given ?? min))
  return number >= min ? Math.min(number, max) : min
}

/** Without the pool: everybody has the same reports, and a hundred of them would not fit one row. */
function ownCoherence(operations: Operations, history: number): unknown {
  const { reports: _reports, ...own } = operations.coherence()
  const limit = Math.min(MAX_HISTORY, history)
  return limit > 0 ? { ...own, history: operations.coherenceHistory({ limit }) } : own
}
