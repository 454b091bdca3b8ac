import { deflateRawSync, inflateRawSync } from 'node:zlib'
import type { Tree } from '../../../../consensus/cell-state/index.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Resource } from '../../../base/http/rights.ts'
import { cedar } from './cedar.ts'
import { POLICY_PART_BYTES, policyParts } from './commands.ts'
import { collectiveOfResource, collectiveOfSubject, memberEntity } from './members.ts'
import { parseRules, type Rule } from './policy-rules.ts'
import { MAX_POLICY_BYTES } from './routes.ts'

const MAX_DECISIONS = 65_536
/** Stands for every area that no rule names. The rules cannot tell such areas apart, because areas have no attributes. */
const OTHER_AREA = '/other'
/** Cedar keeps parsed policies until the process ends, so all policies share one slot. */
const SLOT = crypto.randomUUID()
let slotHolder: Policy | undefined

/** Cedar rules that say what the operator forbids, whatever a token allows. */
export class Policy {
  readonly text: string
  readonly rules: readonly Rule[]
  /** Why this release cannot read the agreed policy, which then forbids everything. */
  readonly fault: string | undefined
  /** Whether the gate of a signal is open. */
  isLocked: (signal: string) => boolean = () => false
  /** The signals that the rules may ask for. */
  readonly #signals: readonly string[]
  readonly #areas: ReadonlySet<string>
  /** The name of the forbidding rule, or null, by question. */
  readonly #decisions = new Map<string, string | null>()

  constructor(text: string, rules: readonly Rule[], fault?: string) {
    this.text = text
    this.rules = rules
    this.fault = fault
    this.#signals = [...new Set(rules.flatMap(({ signals = [] }) => signals))]
    this.#areas = new Set(rules.flatMap(({ areas }) => areas))
  }

  /**
   * Returns the name of a rule that forbids the call. A range is forbidden if any area that it can touch is.
   *
   * @param resource - undefined asks whether the action is forbidden in every area
   */
  forbidding(subject: string, action: string, resource?: Resource): string | undefined {
    if (this.fault !== undefined) return 'an unreadable rule'
    const known = (area: string | undefined) => (area !== undefined && this.#areas.has(area) ? area : undefined)
    const decide = (area: string) =>
      this.#decide(subject, action, known(area) ?? OTHER_AREA, known(collectiveOfResource(action, area)))
    if (resource === undefined) {
      const rule = decide(OTHER_AREA)
      return rule !== undefined && this.#areas.values().every(decide) ? rule : undefined
    }
    const name = typeof resource === 'string' ? resource : resource.prefix
    const slash = name.indexOf('/')
    if (slash >= 0 || typeof resource === 'string') return decide(slash < 0 ? name : name.slice(0, slash))
    const touched = this.#areas.values().filter((area) => area.startsWith(name))
    const unnamed = this.#decide(subject, action, OTHER_AREA, known(collectiveOfResource(action, name)))
    return unnamed ?? touched.map(decide).find((rule) => rule !== undefined)
  }

  #decide(subject: string, action: string, area: string, collective: string | undefined): string | undefined {
    const locked = this.#signals.filter((signal) => this.isLocked(signal))
    const question = `${locked.join()} ${subject} ${action} ${collective ?? ''} ${area}`
    let rule = this.#decisions.get(question)
    if (rule === undefined) {
      if (this.#decisions.size >= MAX_DECISIONS) this.#decisions.clear()
      this.#decisions.set(question, (rule = this.#evaluate(subject, action, area, collective, locked)))
    }
    return rule ?? undefined
  }

  #evaluate(
    subject: string,
    action: string,
    area: string,
    collective: string | undefined,
    locked: string[],
  ): string | null {
    occupySlot(this)
    const answer = cedar().statefulIsAuthorized({
      principal: { type: 'App', id: subject },
      action: { type: 'Action', id: action },
      resource: { type: 'Area', id: area },
      context: { locked },
      entities: [
        ...memberEntity('App', subject, collectiveOfSubject(subject)),
        ...memberEntity('Area', area, collective),
      ],
      preparsedPolicySetId: SLOT,
    })
    if (answer.type === 'failure') return 'an unreadable rule'
    // Cedar skips a rule that fails to evaluate. Here such a rule forbids the call.
    const { reason, errors } = answer.response.diagnostics
    const deciding = [...reason, ...errors.map(({ policyId }) => policyId)].map(Number)
    return deciding.length === 0 ? null : this.rules[Math.min(...deciding)]!.name
  }
}

function occupySlot(policy: Policy): void {
  if (slotHolder === policy) return
  const staticPolicies = Object.fromEntries(policy.rules.map(({ evaluated }, at) => [at, evaluated]))
  const answer = cedar().preparsePolicySet(SLOT, { staticPolicies })
  if (answer.type === 'failure') throw new CodedError('E_POLICY_INVALID', answer.errors[0]!.message)
  slotHolder = policy
}

/** The text is deflated, because a policy of the largest size would not fit into a command. */
export function partsOf(text: string): Uint8Array<ArrayBuffer>[] {
  const bytes = text.trim() === '' ? new Uint8Array() : deflateRawSync(text)
  const length = Math.ceil(bytes.length / POLICY_PART_BYTES)
  return Array.from({ length }, (_, at) =>
    Uint8Array.from(bytes.subarray(at * POLICY_PART_BYTES).subarray(0, POLICY_PART_BYTES)),
  )
}

/** @returns undefined if the cell has no policy */
export function agreedPolicy(tree: Tree): Policy | undefined {
  return policyOf([...policyParts.entries(tree)].map(([, part]) => part))
}

export function policyOf(parts: readonly Uint8Array[]): Policy | undefined {
  if (parts.length === 0) return undefined
  let text = ''
  try {
    text = inflateRawSync(Buffer.concat(parts), { maxOutputLength: MAX_POLICY_BYTES }).toString()
    return new Policy(text, parseRules(text))
  } catch (error) {
    return new Policy(text, [], messageOf(error))
  }
}
