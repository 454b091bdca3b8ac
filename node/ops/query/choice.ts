import { CodedError } from '../../../protocols/shared/errors.ts'
import { printable } from '../../base/cli/text.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { matchesPattern, parseLabels } from './conditions.ts'
import { labelsAt } from './select.ts'

/** All peer ids begin with the same eight characters. */
const LEAST_OF_ID = 10

interface Candidate {
  peerId: string
  name: string
  role: string | null
  cell: string | null
}

interface Wanted {
  peers?: readonly string[] | undefined
  roles?: readonly string[] | undefined
  labels?: readonly string[] | undefined
}

/** Decides which members a question goes to, by their names, roles and labels. */
export class Choice {
  readonly #node: Pick<Parts, 'cellState' | 'membership'>
  readonly #wanted: Wanted
  readonly #hasLabels: ReturnType<typeof parseLabels>
  readonly #unmatched: Set<string>

  constructor(node: Pick<Parts, 'cellState' | 'membership'>, wanted: Wanted) {
    this.#node = node
    this.#wanted = wanted
    this.#hasLabels = parseLabels(wanted.labels ?? [])
    this.#unmatched = new Set(wanted.peers)
  }

  /** Every node knows the full nodes, so nobody has to be asked for further members. */
  get isOfFullNodes(): boolean {
    const { peers, roles, labels = [] } = this.#wanted
    return peers === undefined && (labels.length > 0 || roles?.every((role) => role === 'full') === true)
  }

  includes(member: Candidate): boolean {
    const { peers, roles, labels = [] } = this.#wanted
    const patterns = peers?.filter((pattern) => isMeant(member, pattern))
    for (const pattern of patterns ?? []) this.#unmatched.delete(pattern)
    if (patterns?.length === 0 || roles?.includes(member.role ?? '') === false) return false
    if (labels.length === 0) return true
    return this.knowsLabelsOf(member) ? this.#hasLabels(labelsAt(this.#node, member.peerId)) : member.role === 'full'
  }

  /** Any other full node must compare its labels itself. */
  knowsLabelsOf({ cell }: Pick<Candidate, 'cell'>): boolean {
    return this.#node.cellState !== undefined && cell === this.#node.membership.self.cell
  }

  /** Call this once `includes` has seen every member. @throws {CodedError} E_PEER_ID_INVALID */
  requireMatches(): void {
    if (this.#unmatched.size === 0) return
    const missing = printable([...this.#unmatched].join(' or '))
    throw new CodedError('E_PEER_ID_INVALID', `no known node is called ${missing}`, {
      hint: '`kairos peers` lists them',
    })
  }
}

function isMeant({ peerId, name }: Candidate, pattern: string): boolean {
  if (matchesPattern(name, pattern)) return true
  return pattern.length >= LEAST_OF_ID && matchesPattern(peerId, `${pattern}*`)
}
