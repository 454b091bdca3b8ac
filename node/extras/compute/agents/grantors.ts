// Finds the token on which an agent rests. Earlier releases noted only its subject for an agent without grants, so any
// token that the subject had at the agent's last update may be the one.
import { requestOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Tokens } from '../../state/tokens/index.ts'
import { agentGranted } from './commands.ts'
import { agentRecords, collectives, grantIndexes } from './records.ts'
import { settingsOf } from './settings.ts'

type Known = Pick<Tokens, 'tokensAt' | 'withdrawalOf'>
type Program = { settings: string; generation?: number }

const ownName = (name: string): string => name.split('.')[0]!

function bareSubjectOf(program: Program): string | undefined {
  const { token, grantedBy } = settingsOf(program)
  return token === undefined ? grantedBy?.match(/^token:(.+)/)?.[1] : undefined
}

function tokensOf(tree: Tree, tokens: Known, name: string, program: Program): string[] {
  const subject = bareSubjectOf(program)
  if (subject === undefined) return [settingsOf(program).token ?? []].flat()
  return tokens.tokensAt(subject, grantIndexes.get(tree, ownName(name)) ?? program.generation ?? Infinity)
}

export function tokensInUse(tree: Tree, tokens: Known): string[] {
  const programs = [...agentRecords.entries(tree), ...collectives.entries(tree)]
  return programs.flatMap(([name, program]) => tokensOf(tree, tokens, name, program))
}

export function suspensionOf(tree: Tree, tokens: Known, name: string, record: Program): string | undefined {
  const names = tokensOf(tree, tokens, name, record)
  const withdrawals = names.map((token) => tokens.withdrawalOf(token, settingsOf(record).tokenSigner))
  if (names.length === 0 || withdrawals.includes(undefined)) return undefined
  return `suspended, since ${names[0]} started or updated it and ${withdrawals[0]}`
}

/** A move raises the generation, after which a later token of the same subject would seem to have started the agent. */
export async function noteGrantIndexes(cell: Pick<CellState, 'tree' | 'submit'>): Promise<void> {
  const indexes = new Map<string, number>()
  for (const [member, record] of agentRecords.entries(cell.tree)) {
    const name = ownName(member)
    if (grantIndexes.get(cell.tree, name) === undefined && bareSubjectOf(record) !== undefined)
      indexes.set(name, Math.min(indexes.get(name) ?? Infinity, record.generation))
  }
  for (const [name, index] of indexes) await cell.submit(requestOf(agentGranted, { name, index }))
}
