// Reads what the features declare about a node that goes.
import type { Role } from '../../../protocols/admission/types.ts'
import { hintOf } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { Departure, Going, Loss } from '../../base/host/departure.ts'
import { EVERYBODY, holds, type Limit } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'

/** Lists what a node with this role and these rights may have, and only that node knows of. */
export function listUnknown(role: Role, limit?: Limit): string[] {
  return allFeatures().flatMap(({ roles, departure: { mayHold } = {} }) => {
    if (mayHold === undefined || (mayHold.roles ?? roles)?.includes(role) === false) return []
    return holds(limit, mayHold.need ?? EVERYBODY) ? mayHold.what : []
  })
}

/** Has every feature of this node hand in what only this node has. @returns the rest */
export function handInAll(node: NodeContext, going: Going): Promise<Loss[]> {
  return askFeatures(({ handIn }) => handIn?.(node, going), going.signal)
}

/** A feature that fails does not know what would be lost, and must not keep the others from saving their data. */
export async function askFeatures(
  ask: (departure: Departure) => Promise<Loss[]> | undefined,
  signal: AbortSignal,
): Promise<Loss[]> {
  const losses: Loss[] = []
  for (const { departure = {} } of allFeatures())
    try {
      losses.push(...((await ask(departure)) ?? []))
    } catch (error) {
      signal.throwIfAborted()
      const remedy = (error instanceof CodedError ? hintOf(error) : undefined) ?? 'try again'
      losses.push({ message: messageOf(error), remedy, ...(error instanceof CodedError && { code: error.code }) })
    }
  return losses
}
