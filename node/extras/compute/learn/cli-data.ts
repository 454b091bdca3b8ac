import { resolve } from 'node:path'
import { InvalidArgumentError } from 'commander'
import { createClient } from '../../../base/cli/client.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { table } from '../../../base/cli/text.ts'
import { addData, confirmData, listData, removeData, type DataSet } from './routes.ts'

function amountArgument(text: string): number {
  if (/^(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text)) return Number(text)
  throw new InvalidArgumentError('Give a number such as 8, 0.5 or 1e-5.')
}

const budgetArgument = (text: string): number | 'unlimited' => (text === 'unlimited' ? text : amountArgument(text))

function summaryOf({ name, rows, budget, spent, isFrozen }: DataSet): string {
  const limit = budget === null ? 'no limit' : `a budget of ε = ${budget.epsilon}`
  return `${name} has ${rows === null ? '' : `${rows} rows and `}${limit}; ${spent.epsilon} is spent${isFrozen ? '; the budget is frozen' : ''}`
}

function cellsOf({ name, path, rows, budget, spent, isExposed, isFrozen }: DataSet): string[] {
  const state = isFrozen ? 'frozen' : isExposed ? 'used without privacy' : 'ready'
  return [
    name,
    `${rows ?? '-'}`,
    `${budget?.epsilon ?? 'unlimited'}`,
    `${spent.epsilon}`,
    state,
    path ?? 'not on this node',
  ]
}

export const register: Register = (program, io) => {
  const data = program.command('data').description('manage local data sets and their privacy budgets')
  examples(data, 'kairos data add digits ./mine.csv --budget 8', 'kairos data ls')
  const add = data
    .command('add')
    .description('register a CSV file for learning, or change its budget; the file stays where it is')
    .argument('<name>', 'name of the data set')
    .argument('<file>', 'CSV file with a header, on the node’s machine')
    .requiredOption('--budget <epsilon>', 'the ε that all plans may spend together, or "unlimited"', budgetArgument)
    .option('--delta <delta>', 'the δ that all plans may spend together (default: 1e-4)', amountArgument)
    .action(async (name: string, file: string, { budget, delta }: { budget: number | 'unlimited'; delta?: number }) => {
      const params = { name, path: resolve(file), budget: budget === 'unlimited' ? null : budget, delta }
      const added = await createClient(io).ask(addData, params)
      await io.document(added, () => summaryOf(added))
    })
  examples(add, 'kairos data add digits ./mine.csv --budget 8')
  routeVerb(data, io, listData, {
    isDefault: true,
    description: 'list the data sets with their budgets',
    examples: ['kairos data ls'],
    text: ({ dataSets }) =>
      dataSets.length === 0
        ? 'there are no data sets'
        : table(['NAME', 'ROWS', 'BUDGET', 'SPENT', 'STATE', 'PATH'], dataSets.map(cellsOf)),
  })
  routeVerb(data, io, removeData, {
    examples: ['kairos data rm digits'],
    text: ({ removed }) => `removed ${removed}`,
  })
  routeVerb(data, io, confirmData, {
    arguments: ['name'],
    description: 'unfreeze a data set after a restore or recovery, by stating how much of its budget was spent',
    flags: {
      spent: {
        value: 'epsilon',
        help: 'the total ε of its plans, including those that the cell has forgotten',
        parse: amountArgument,
      },
      spentDelta: {
        value: 'delta',
        help: 'the δ of all its plans; by default what is recorded',
        parse: amountArgument,
      },
    },
    examples: ['kairos data confirm digits --spent 3'],
    text: summaryOf,
  })
}
