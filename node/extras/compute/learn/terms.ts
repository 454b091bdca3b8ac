import { parametersOf, type Plan } from './formats.ts'
import { noiseMultiplier } from './accountant.ts'
import type { DataSet, PlanDocument } from './routes.ts'
import type { Run } from './run.ts'
import type { Example } from './softmax.ts'

/** The defaults of a plan suit inputs of about 1. These are the sizes beyond which a model learns badly. */
const LARGE_INPUT = 5
const SMALL_INPUT = 0.01
const MAX_NAMED_COLUMNS = 5

function stateOf(run: Run | undefined): PlanDocument['state'] {
  if (run === undefined) return 'offered'
  const { roster, ending, result, refund } = run.record
  // Whoever waits for the end of a plan expects to find the budget settled.
  if (ending === null || (refund?.state === 'due' && run.problem === undefined))
    return roster === null ? 'joined' : 'running'
  if (!ending.isComplete) return 'ended'
  return result === null ? 'running' : 'done'
}

function reasonOf({ record: { ending, refund }, problem }: Run): string | null {
  if (refund?.state === 'done') return `${ending!.reason}; no vector left this node, so the budget was refunded`
  if (refund?.state === 'due' && problem !== undefined) return `${ending!.reason}; the refund is waiting: ${problem}`
  return problem ?? ending?.reason ?? null
}

export function documentOf(cid: string, plan: Plan, run: Run | undefined): PlanDocument {
  const { name, rounds, epsilon, delta } = plan.settings
  const record = run?.record
  return {
    cid,
    name,
    proposer: plan.proposer,
    participants: plan.participants,
    state: stateOf(run),
    round: record?.round ?? 0,
    rounds,
    awaited: [...(run?.awaited ?? [])],
    privacy: epsilon === 'none' ? null : { epsilon, delta },
    noiseMultiplier: epsilon === 'none' ? 0 : noiseMultiplier(epsilon, delta, rounds),
    expires: new Date(plan.expiresMs).toISOString(),
    data: record?.data ?? null,
    model: record?.result ? { name: record.name, cid: record.result } : null,
    reason: run === undefined ? null : reasonOf(run),
  }
}

function usedText({ settings: { columns, embed, label } }: Plan, rows: number): string {
  if (columns !== undefined)
    return `${rows} rows; the label ${label} and ${columns.length} columns: ${columns.join(', ')}`
  if (embed === undefined) return 'whatever your job reads from the file'
  return `${rows} rows; the label ${label}, and ${embed.column} embedded on this node with ${embed.model}`
}

function privacyText({ settings: { epsilon, delta, colluding, job } }: Plan): string {
  if (job !== undefined) return 'NONE. Your job’s vector is masked, but the sums may reveal whatever it contains.'
  if (epsilon === 'none')
    return 'NONE. Your share is masked, but no noise is added, so the sums may reveal single rows.'
  const against = colluding === 1 ? 'any one other participant' : `any ${colluding} other participants together`
  return `ε = ${epsilon}, δ = ${delta} for each row, against ${against}. Patterns that many rows share are not hidden.`
}

function spendsText({ settings: { epsilon } }: Plan, { name, budget, spent }: DataSet): string {
  if (budget === null || epsilon === 'none') return `${name} has no limit`
  const left = Number((budget.epsilon - spent.epsilon - epsilon).toFixed(6))
  return `ε = ${epsilon} of ${name}, now; ${left} of ${budget.epsilon} will be left. It is refunded only if no vector leaves this node.`
}

/** Names the columns that the plan's center and scale do not bring near 1. The text never leaves this node. */
function scaleWarning({ settings: { columns = [] } }: Plan, examples: readonly Example[]): { warning?: string } {
  const [squares, largest] = [new Float64Array(columns.length), new Float64Array(columns.length)]
  for (const { inputs } of examples)
    for (let at = 0; at < columns.length; at++) {
      squares[at]! += inputs[at]! ** 2
      largest[at] = Math.max(largest[at]!, Math.abs(inputs[at]!))
    }
  const far = columns.flatMap((name, at) => {
    const size = Math.sqrt(squares[at]! / examples.length)
    const isFar = size > LARGE_INPUT || (size > 0 && largest[at]! < SMALL_INPUT)
    return isFar ? [`${name} (about ${Number(size.toPrecision(2))})`] : []
  })
  if (far.length === 0) return {}
  const more = far.length > MAX_NAMED_COLUMNS ? ` and ${far.length - MAX_NAMED_COLUMNS} more` : ''
  return {
    warning:
      `These columns are far from 1 after the plan's center and scale: ${far.slice(0, MAX_NAMED_COLUMNS).join(', ')}${more}. ` +
      'The model may learn little for its budget. Check the units, or ask for a plan with another center and scale.',
  }
}

/** What an operator reads before agreeing. */
export function termsOf(id: string, plan: Plan, data: DataSet, examples: readonly Example[], model: string) {
  const { settings, participants, proposer } = plan
  const sums = `${settings.rounds} sums over all participants, each of ${parametersOf(settings)} numbers`
  return Object.entries({
    plan: `${id}, proposed by ${proposer}`,
    participants: participants.join(', '),
    uses: usedText(plan, examples.length),
    reveals: `The participants see ${sums}. Each of them gets the resulting model, which this cell stores as ${model}.`,
    keeps: 'The rows stay on this node, and this node’s own share of each sum is masked.',
    privacy: privacyText(plan),
    spends: spendsText(plan, data),
    caution: 'A participant can poison the model unnoticed. The protocol has had no outside audit.',
    ...scaleWarning(plan, examples),
  }).map(([label, text]) => ({ label, text }))
}
