import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { printable } from '../../base/cli/text.ts'
import { matchesPattern, parseLabels } from './conditions.ts'
import { UntrustedValue } from './fields.ts'
import { ASKED_OF_CELL } from './members.ts'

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
  readonly #wanted: Wanted
  readonly #hasLabels: ReturnType<typeof parseLabels>
  readonly #unmatched: Set<string>
  /** By cell, the peer ids that have the wanted labels. */
  readonly #labelled = new Map<string | null, Set<string>>()
  #areLabelledFull = false
  #hasChosen = false

  constructor(wanted: Wanted) {
    this.#wanted = wanted
    this.#hasLabels = parseLabels(wanted.labels ?? [])
    this.#unmatched = new Set(wanted.peers)
  }

  /** Asks the full nodes of each cell in turn for the labels of its members, until one has answered. */
  async learnLabels(known: readonly Candidate[], ask: (fullNode: Candidate) => AsyncIterable<unknown>): Promise<void> {
    if (!this.#wanted.labels?.length) return
    const full = known.filter(({ role }) => role === 'full')
    const learn = async ([cell, nodes]: [string | null, Candidate[]]): Promise<void> => {
      for (const node of nodes.slice(0, ASKED_OF_CELL)) {
        const rows = await Array.fromAsync(ask(node), (row) => new UntrustedValue(row)).catch(() => undefined)
        if (rows === undefined) continue
        const labelsIn = (some: UntrustedValue[]) =>
          new Map(some.map((row) => [`${row.at('key').value()}`, `${row.at('value').value()}`]))
        const byPeer = [...Map.groupBy(rows, (row) => row.at('peerId').text())]
        return void this.#labelled.set(
          cell,
          new Set(byPeer.flatMap(([id, some]) => (this.#hasLabels(labelsIn(some)) ? id : []))),
        )
      }
    }
    await Promise.all([...Map.groupBy(full, ({ cell }) => cell)].map(learn))
    const fullIds = new Set(full.map(({ peerId }) => peerId))
    this.#areLabelledFull = this.#labelled.values().every((ids) => ids.isSubsetOf(fullIds))
  }

  /** Every node knows the full nodes, so nobody has to be asked for further members. */
  get isOfFullNodes(): boolean {
    const { peers, roles } = this.#wanted
    return peers === undefined && (this.#areLabelledFull || roles?.every((role) => role === 'full') === true)
  }

  includes(member: Candidate): boolean {
    const { peers, roles, labels = [] } = this.#wanted
    const patterns = peers?.filter((pattern) => isMeant(member, pattern))
    for (const pattern of patterns ?? []) this.#unmatched.delete(pattern)
    if (patterns?.length === 0 || roles?.includes(member.role ?? '') === false) return false
    const fits = labels.length === 0 || (this.#labelled.get(member.cell)?.has(member.peerId) ?? member.role === 'full')
    this.#hasChosen ||= fits
    return fits
  }

  /** The full nodes of a cell that has not told its labels are asked anyway. They compare their own, or give an error. */
  knowsLabelsOf({ cell }: Pick<Candidate, 'cell'>): boolean {
    return this.#labelled.has(cell)
  }

  /** Call this once `includes` has seen every member. @throws {CodedError} E_PEER_ID_INVALID */
  requireMatches(): void {
    const { peers = [], roles = [], labels = [] } = this.#wanted
    if (this.#unmatched.size > 0)
      throw new CodedError(
        'E_PEER_ID_INVALID',
        `no known node is called ${printable([...this.#unmatched].join(' or '))}`,
        {
          hint: `${kairos('peers')} lists them`,
        },
      )
    const wants = [
      ...(peers.length > 0 ? [`the name ${peers.join(' or ')}`] : []),
      ...(roles.length > 0 ? [`the role ${roles.join(' or ')}`] : []),
      ...labels.map((label) => `the label ${label}`),
    ]
    if (this.#hasChosen || wants.length === 0) return
    throw new CodedError('E_PEER_ID_INVALID', `no known node has ${printable(wants.join(' and '))}`, {
      hint: `${kairos('peers')} lists the nodes, and ${kairos('query labels --role full')} their labels`,
    })
  }
}

function isMeant({ peerId, name }: Candidate, pattern: string): boolean {
  if (matchesPattern(name, pattern)) return true
  return pattern.length >= LEAST_OF_ID && matchesPattern(peerId, `${pattern}*`)
}
