import { z } from 'zod'
import { defineCommand, defineFeatureMap, generationOf, type Tree } from '../../../../consensus/cell-state/index.ts'

const text = z.string().regex(/^[\x21-\x7e]{1,128}$/)
const generation = z.string().max(128)
const amount = z.int().min(0)
/** ε in millionths and δ in units of 10⁻¹², so that sums are exact. Null is no limit, or no privacy claim. */
const cost = z.strictObject({ epsilon: amount, delta: amount })
export type Cost = z.output<typeof cost>
export const MAX_RECORDS = 16_384
const LIMITS = { maxKeys: MAX_RECORDS, maxBytes: 8_388_608 }

/** The budget of each data set. It is frozen while its generation is not that of the cell. */
export const budgets = defineFeatureMap(
  'learn-budgets',
  z.strictObject({ limit: cost.nullable(), spent: cost, isExposed: z.boolean(), generation }),
  LIMITS,
)
/** For each plan that the cell has joined, the data set and the one key that may take part. */
export const consents = defineFeatureMap('learn-consents', z.strictObject({ data: text, key: text }), LIMITS)

/** Changes with every recovery or restore. */
export const generationIn = (tree: Tree): string => Buffer.from(generationOf(tree)?.id ?? []).toString('hex')

export const isAffordable = (limit: Cost | null, spent: Cost, price: Cost | null): boolean =>
  limit === null ||
  (price !== null && spent.epsilon + price.epsilon <= limit.epsilon && spent.delta + price.delta <= limit.delta)

/** Sets the limit. What has been spent stays, and so does a freeze. `generation` is that in which the data set was first added. */
export const budgetSet = defineCommand({
  type: 'learn-budget-set',
  since: 5,
  schema: { data: text, limit: cost.nullable(), generation },
  grows: 1,
  apply(draft, { data, limit, generation }) {
    const fresh = { spent: { epsilon: 0, delta: 0 }, isExposed: false, generation }
    return budgets.set(draft, data, { ...(budgets.get(draft.tree, data) ?? fresh), limit })
  },
})

/** Ends a freeze. The operator can raise what has been spent, but never lower it. */
export const budgetConfirm = defineCommand({
  type: 'learn-budget-confirm',
  since: 5,
  schema: { data: text, spent: cost },
  grows: 0,
  apply(draft, { data, spent }) {
    const budget = budgets.get(draft.tree, data)
    if (budget === undefined) return { ok: false, code: 'E_DATA_UNKNOWN' }
    const epsilon = Math.max(spent.epsilon, budget.spent.epsilon)
    const delta = Math.max(spent.delta, budget.spent.delta)
    return budgets.set(draft, data, { ...budget, spent: { epsilon, delta }, generation: generationIn(draft.tree) })
  },
})

/** Records consent and charges the whole plan. Repeating it with the same key changes nothing. */
export const planJoin = defineCommand({
  type: 'learn-join',
  since: 5,
  schema: { plan: text, data: text, key: text, price: cost.nullable(), generation },
  grows: 1,
  apply(draft, { plan, data, key, price, generation }) {
    const [budget, consent] = [budgets.get(draft.tree, data), consents.get(draft.tree, plan)]
    if (budget === undefined) return { ok: false, code: 'E_DATA_UNKNOWN' }
    if (budget.generation !== generationIn(draft.tree) || generation !== budget.generation)
      return { ok: false, code: 'E_BUDGET_FROZEN' }
    if (consent !== undefined) return consent.key === key ? { ok: true } : { ok: false, code: 'E_PLAN_JOINED' }
    if (!isAffordable(budget.limit, budget.spent, price)) return { ok: false, code: 'E_BUDGET_SPENT' }
    const epsilon = budget.spent.epsilon + (price?.epsilon ?? 0)
    const delta = budget.spent.delta + (price?.delta ?? 0)
    // The charge comes first, so that a full map can never leave a consent that was not paid for.
    const isExposed = budget.isExposed || price === null
    const charged = budgets.set(draft, data, { ...budget, spent: { epsilon, delta }, isExposed })
    return charged.ok ? consents.set(draft, plan, { data, key }) : charged
  },
})

/** Replaces the key of a consent, so that the plan can be neither joined nor refunded again. */
const REFUNDED = 'refunded'

/** Returns the charge of a plan that has revealed nothing. It changes nothing unless this key was charged. */
export const planRefund = defineCommand({
  type: 'learn-refund',
  since: 6,
  schema: { plan: text, key: z.string().regex(/^[0-9a-f]{64}$/), price: cost.nullable(), generation },
  grows: 0,
  apply(draft, { plan, key, price, generation }) {
    // After a restore, what is spent is the operator's own figure, which may not include this plan.
    if (generation !== generationIn(draft.tree)) return { ok: false, code: 'E_BUDGET_FROZEN' }
    const consent = consents.get(draft.tree, plan)
    if (consent?.key !== key) return { ok: true }
    const { data } = consent
    const budget = budgets.get(draft.tree, data)!
    const epsilon = Math.max(0, budget.spent.epsilon - (price?.epsilon ?? 0))
    const delta = Math.max(0, budget.spent.delta - (price?.delta ?? 0))
    const hasOtherPlan = (): boolean =>
      [...consents.entries(draft.tree)].some(([id, one]) => id !== plan && one.data === data && one.key !== REFUNDED)
    // A consent does not record its price, so any other plan, also one that a restore lost, may have exposed the rows.
    const isExposed = budget.isExposed && (price !== null || generation !== '' || hasOtherPlan())
    const ended = consents.set(draft, plan, { data, key: REFUNDED })
    return ended.ok ? budgets.set(draft, data, { ...budget, spent: { epsilon, delta }, isExposed }) : ended
  },
})

/** The prefix of a consent that stands for all forgotten plans of a data set whose rows are exposed. */
export const FORGOTTEN = 'forgotten/'
export const MAX_FORGOTTEN_AT_ONCE = 128

/** Drops the consents of plans that are over. Their charges stay, and can no longer be refunded. */
export const planForget = defineCommand({
  type: 'learn-forget',
  since: 7,
  schema: { plans: z.array(text).max(MAX_FORGOTTEN_AT_ONCE) },
  grows: ({ plans }) => plans.length,
  apply(draft, { plans }) {
    for (const plan of plans) {
      const consent = consents.get(draft.tree, plan)
      if (consent === undefined || plan.startsWith(FORGOTTEN)) continue
      const { data, key } = consent
      const deleted = consents.delete(draft, plan)
      // Without this mark, the refund of a later plan would declare the rows unexposed.
      const needsMark = deleted.ok && key !== REFUNDED && budgets.get(draft.tree, data)!.isExposed
      const result = needsMark ? consents.set(draft, FORGOTTEN + data, { data, key: 'none' }) : deleted
      if (!result.ok) return result
    }
    return { ok: true }
  },
})

export const COMMANDS = [budgetSet, budgetConfirm, planJoin, planRefund, planForget]
