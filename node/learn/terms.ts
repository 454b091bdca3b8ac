import { parametersOf, type Plan } from '../../protocols/learn/index.ts'
import { noiseMultiplier } from './accountant.ts'
import type { DataSet, PlanDocument } from './routes.ts'
import type { Run } from './run.ts'

function stateOf(run: Run | undefined): PlanDocument['state'] {
  if (run === undefined) return 'offered'
  const { roster, ending, result } = run.record
  if (ending === null) return roster === null ? 'joined' : 'running'
  if (!ending.isComplete) return 'ended'
  return result === null ? 'running' : 'done'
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
    reason: run?.problem ?? record?.ending?.reason ?? null,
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
  return `ε = ${epsilon} of ${name}, now and without refund; ${left} of ${budget.epsilon} will be left`
}

/** What an operator reads before agreeing. */
export function termsOf(id: string, plan: Plan, data: DataSet, rows: number, model: string) {
  const { settings, participants, proposer } = plan
  const sums = `${settings.rounds} sums over all participants, each of ${parametersOf(settings)} numbers`
  return Object.entries({
    plan: `${id}, proposed by ${proposer}`,
    participants: participants.join(', '),
    uses: usedText(plan, rows),
    reveals: `The participants see ${sums}. The whole mesh can read the resulting model, which is stored as ${model}.`,
    keeps: 'The rows stay on this node, and this node’s own share of each sum is masked.',
    privacy: privacyText(plan),
    spends: spendsText(plan, data),
    caution: 'A participant can poison the model unnoticed. The protocol has had no outside audit.',
  }).map(([label, text]) => ({ label, text }))
}
