/** Faults that releases without the roster had, as changes of today's sources, and the steps that show them. */
import type { Choice } from './run.ts'

interface Mutant {
  fault: string
  changes: [file: string, from: string, to: string][]
  steps: Choice[][]
  failure: RegExp
}

export const MUTANTS: Mutant[] = [
  {
    fault: 'a founder that leaves takes the right to invite operators with it',
    changes: [['consensus/cell-state/roster-commands.ts', "of ['found', 'issue'] as const", "of ['issue'] as const"]],
    steps: [[['leave', 0, 'voter']]],
    failure: /joins: .*E_TICKET_RIGHTS/,
  },
  {
    fault: 'one operator revokes the node of another',
    changes: [
      ['node/mesh/cell/members/removal.ts', '    this.#requireOwn(peerId)\n', ''],
      ['node/mesh/membership/verifier.ts', 'cell === this.#init.self.cell || !this.isOperator(cell)', 'true'],
    ],
    steps: [[['remove a node of another operator', 0]]],
    failure: /no doctor fails|has the members|the validators decide/,
  },
  {
    fault: 'a node that has left starts a generation, and its cell follows it',
    changes: [
      ['node/mesh/cell/members/departed.ts', "if (entry?.status !== 'left') return", 'return'],
      ['node/mesh/cell/recovery/generation-watch.ts', "?.status ?? 'active') === 'active'", "?.status) !== 'revoked'"],
      ['node/mesh/membership/verifier.ts', 'if (isLeft && ', 'if (false && '],
      ['node/ops/recover/diagnose-cell.ts', 'if (rivals.length === 0) return', 'return'],
    ],
    steps: [[['leave', 0, 'voter']]],
    failure: /was stopped by a new generation/,
  },
  {
    fault: 'a cell that continues on a member that slept counts as absent',
    changes: [
      ['node/mesh/chain/recovery/problems.ts', ' && !reachesCell?.(cell)', ''],
      [
        'node/ops/recover/service.ts',
        'one.cell === cell || connectedFullNodes(node, one.cell).length > 0',
        'one.members.some(({ isConnected }) => isConnected)',
      ],
    ],
    steps: [[['lose voters', 0]]],
    failure: /no doctor fails|has its rights|has the members/,
  },
]
