import type { EntryBody } from '../../../../protocols/registers/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { canonicalJson } from '../../../../protocols/shared/canonical-json.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { bodyOf, idOf, type Entry } from './entry.ts'
import { decimalOf, isLess } from './numbers.ts'
import type { Replica } from './replica.ts'
import { unionOf } from './union.ts'

export type Rule = NonNullable<EntryBody['rule']>

/** One of the values of a key. */
export interface Candidate {
  entry: Entry
  /** Null for a deletion. */
  value: string | null
  /** The values of all keys that the entry writes. */
  values: Map<string, string | null>
  weight: number
  rule: Rule | null
}

/** Returns the values of a key, the latest first. Entries that write the same values count as one. */
export function candidatesOf(replica: Replica, key: string): Candidate[] {
  const distinct = new Map<string, Candidate>()
  const visible = replica.visible(key)
  for (const entry of visible) {
    const { writes, weight, rule } = bodyOf(entry)
    const values = new Map(writes.map((write) => [write.key, write.value]))
    const content = visible.length === 1 ? '' : canonicalJson(Object.fromEntries(values))
    if (!distinct.has(content)) distinct.set(content, { entry, value: values.get(key)!, values, weight, rule })
  }
  return [...distinct.values()]
}

/**
 * Chooses among the values of a key. The same candidates and rule give the same result on every node.
 *
 * @param isPicked - selects the candidate for the rule `pick`
 * @returns the value, and the candidate from which entangled keys take theirs
 * @throws {CodedError} E_REG_RULE
 */
export function resolve(
  candidates: readonly Candidate[],
  rule: Rule,
  isPicked: (candidate: Candidate) => boolean,
): { value: string | null; from: Candidate } {
  const present = candidates.filter(({ value }) => value !== null)
  const taken = (from: Candidate) => ({ value: from.value, from })
  if (rule === 'pick') return taken(picked(candidates.filter(isPicked)))
  if (rule === 'weighted') return taken(drawn(candidates))
  if (rule === 'latest' || present.length === 0) return taken(candidates[0]!)
  if (rule === 'union') return { value: unionOf(present.map(({ value }) => value!)), from: present[0]! }
  return taken(extreme(present, rule))
}

/** Of equal values, the latest wins. */
function extreme(present: readonly Candidate[], rule: 'min' | 'max'): Candidate {
  const numbers = new Map(present.map((candidate) => [candidate, decimalOf(candidate.value!)]))
  const isNumeric = ![...numbers.values()].includes(undefined)
  const isBelow = (a: Candidate, b: Candidate): boolean =>
    isNumeric ? isLess(numbers.get(a)!, numbers.get(b)!) : a.value! < b.value!
  return present.reduce((best, next) => ((rule === 'min' ? isBelow(next, best) : isBelow(best, next)) ? next : best))
}

function picked(matching: readonly Candidate[]): Candidate {
  if (matching.length === 1) return matching[0]!
  throw new CodedError('E_REG_RULE', `--pick matches ${matching.length} values, but it must match exactly one`, {
    hint: `give a value, the name of its writer, or its id from ${kairos('reg get --json')}`,
  })
}

function drawn(candidates: readonly Candidate[]): Candidate {
  const seed = idOf(candidates.map(({ entry }) => entry.id).join())
  let ticket = Number(BigInt(`0x${seed}`) % BigInt(candidates.reduce((sum, { weight }) => sum + weight, 0)))
  return candidates.find(({ weight }) => (ticket -= weight) < 0)!
}
