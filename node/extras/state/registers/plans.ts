import { MAX_LINKED_KEYS, type EntryBody } from '../../../../protocols/registers/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { fromHex } from './entry.ts'
import type { Replica } from './replica.ts'
import { candidatesOf, resolve, type Candidate, type Rule } from './rules.ts'

type Values = Map<string, string | null>

/** What one entry is to write. The functions of this file decide that, and change nothing. */
export interface Plan {
  values: Values
  weight?: number | undefined
  rule?: Rule
  /** The entry deletes or resolves, which a full space must still allow. */
  isTidying?: boolean
}

/** Returns these keys and all that are entangled with them. It stops once there are too many for one entry. */
export function groupOf(replica: Replica, keys: Iterable<string>): string[] {
  const group = new Set(keys)
  for (const key of group) {
    if (group.size > MAX_LINKED_KEYS) break
    for (const { writes } of replica.visible(key)) for (const write of writes) group.add(write.key)
  }
  return [...group].sort()
}

/**
 * Writes the given values in one entry with the other keys and all that are entangled with any of them.
 *
 * @throws {CodedError} E_REG_TOO_LARGE, E_REG_UNRESOLVED
 */
export function planWrite(replica: Replica, given: Values, others: readonly string[] = []): Plan {
  const group = groupOf(replica, [...given.keys(), ...others])
  if (group.length > MAX_LINKED_KEYS)
    throw new CodedError('E_REG_TOO_LARGE', `more than ${MAX_LINKED_KEYS} keys would be entangled`, {
      hint: `entangle fewer keys, or separate some with ${kairos('reg entangle --undo')}`,
    })
  return { values: new Map(group.map((key) => [key, given.has(key) ? given.get(key)! : onlyValue(replica, key)])) }
}

/** Writes each key of the group in an entry of its own. */
export function planSeparation(replica: Replica, keys: readonly string[]): Plan[] {
  const group = groupOf(replica, keys)
  if (group.every((key) => replica.visible(key).every(({ writes }) => writes.length === 1))) return []
  return group.map((key) => ({ values: new Map([[key, onlyValue(replica, key)]]) }))
}

/** Resolves a key and all that are entangled with it. @returns no plan if there is nothing to resolve */
export function planObservation(
  replica: Replica,
  key: string,
  rule: Rule,
  isPicked: (candidate: Candidate) => boolean,
): Plan[] {
  const candidates = candidatesOf(replica, key)
  const { value, from } = resolve(candidates, candidates.length === 1 && rule !== 'pick' ? 'latest' : rule, isPicked)
  const group = groupOf(replica, [key])
  if (group.every((one) => candidatesOf(replica, one).length <= 1)) return []
  // Concurrent entanglements can join more keys than fit into one entry. The chosen write then decides which stay linked.
  const keys = group.length > MAX_LINKED_KEYS ? [...from.values.keys()] : group
  const valueOf = (one: string): string | null =>
    from.values.has(one) ? from.values.get(one)! : (candidatesOf(replica, one)[0]?.value ?? null)
  return [
    {
      values: new Map(keys.map((one) => [one, one === key ? value : valueOf(one)])),
      weight: from.weight,
      rule,
      isTidying: true,
    },
  ]
}

function onlyValue(replica: Replica, key: string): string | null {
  const values = new Set(candidatesOf(replica, key).map(({ value }) => value))
  if (values.size <= 1) return [...values][0] ?? null
  throw new CodedError('E_REG_UNRESOLVED', `the key ${key} is part of this write and has ${values.size} values`, {
    hint: `resolve it first with ${kairos('reg observe')}, or give it a value with ${kairos('reg set --with')}`,
  })
}

/** Returns the entry that carries out a plan over everything that the replica shows now. */
export function bodyFor(replica: Replica, space: string, writer: string, now: number, plan: Plan): EntryBody {
  const writes = [...plan.values].map(([key, value]) => {
    const others = replica.context(key, writer)
    return { key, value, seen: others.map(([other, { counter, time }]): Seen => [fromHex(other), counter, time]) }
  })
  const stamp = replica.nextStamp(writer, [...plan.values.keys()], now)
  return {
    space: fromHex(space),
    writer: fromHex(writer),
    ...stamp,
    weight: plan.weight ?? 1,
    rule: plan.rule ?? null,
    writes,
  }
}

type Seen = EntryBody['writes'][number]['seen'][number]
