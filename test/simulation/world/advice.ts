/** The operators run `doctor` on their machines and take its actions, until it is content or they are at a dead end. */
import { setTimeout as delay } from 'node:timers/promises'
import { formatCommand, type Action } from '../../../protocols/shared/advice.ts'
import { Failure } from './failure.ts'
import { carryOut, findOrder, isReading } from './orders.ts'
import type { Answer, Complaint, Node, Order } from './types.ts'
import { explain, isFull, listActions, runnable, type World } from './world.ts'

/** Nobody acts on a finding that passes within this time. */
const SECOND_LOOK_MS = 15_000
/** With no advice left, the operators wait this long for the mesh to mend itself. */
const PATIENCE_MS = 150_000
/** Advice goes in a circle if it is still printed after it was followed this often. */
const MAX_TRIES = 3
const MAX_FOLLOWED = 40
const REFUSALS = ['E_RECOVERY_REFUSED', 'E_USAGE', 'E_INVALID_INPUT', 'E_MEMBER_UNKNOWN', 'E_NOT_IN_ROLE']

const subjectOf = ({ node, source }: Complaint): string => `${node.id} ${source}`
/** Several findings of one node often give the same action. */
const keyOf = ({ node }: Complaint, action: Action): string =>
  `${node.id} ${JSON.stringify([formatCommand(action), action.on, action.names, action.needs, action.from])}`

async function examine(world: World, node: Node): Promise<Complaint[]> {
  const failed = (text: string): Complaint[] => [
    { node, source: 'run', text: node.lastError?.text ?? text, actions: runnable(node.lastError?.actions) },
  ]
  if (!(await world.start(node))) return failed('the node does not get ready')
  const findings = (await world.get(node, 'doctor'))?.findings
  if (findings === undefined) return failed('the node does not answer')
  return findings
    .filter(
      ({ ok, remedy, isAdvice, isRisk, waitsFor }) =>
        !ok || (remedy !== undefined && !isAdvice && !isRisk && !waitsFor),
    )
    .map(({ check, ok, message, remedy, actions, stays }) => {
      return { node, source: check, text: `${message}; ${remedy}`, actions: runnable(actions), stays, isWarning: ok }
    })
}

/** A warning may remain if it says why, or if its actions are for a case that has not come. */
function isOpen(world: World, complaint: Complaint): boolean {
  const { node, isWarning, actions, stays } = complaint
  if (node.state !== 'member' || world.features.some(({ accepts }) => accepts?.(complaint))) return false
  if (actions.some((action) => findOrder(world, complaint, action))) return true
  return isWarning ? actions.every(isReading) && stays === undefined : stays === undefined || !node.isDamaged
}

export async function collectComplaints(world: World): Promise<Complaint[]> {
  const all = (await Promise.all(world.members().map((node) => examine(world, node)))).flat()
  for (const feature of world.features) all.push(...((await feature.review?.()) ?? []))
  return all.filter((one) => isOpen(world, one))
}

/** The facts may have changed since the advice was read, so the operator looks again before blaming it. */
async function judgeAnswer(world: World, { complaint, action }: Order, answer: Answer): Promise<void> {
  const { done, advice, line, introduction } = answer.json
  const isRefused = REFUSALS.includes(answer.error?.code) && listActions(answer).length === 0
  const isIdle = action.verb === 'recover' && answer.ok && done?.length + advice?.length === 0 && !line && !introduction
  if ((!isRefused && !isIdle) || complaint.source === 'answer' || action.on !== 'here') return
  await delay(SECOND_LOOK_MS)
  const again = (await examine(world, complaint.node)).find(({ text }) => text === complaint.text)
  if (again === undefined) return
  const detail = `${subjectOf(complaint)}: ${complaint.text}\n${formatCommand(action)}: ${explain(answer)}`
  world.report(isRefused ? 'a command refuses what was just advised' : 'following advice changes nothing', detail)
}

/** Takes one action, and then an action of its answer. @returns the last answer */
async function follow(world: World, order: Order, attempt: number, used: string[] = []): Promise<string> {
  const answer = await carryOut(world, order)
  if (answer === undefined) return ''
  await judgeAnswer(world, order, answer)
  const [text, actions] = [explain(answer), listActions(answer)]
  const complaint = { node: answer.node, source: 'answer', text, actions, isWarning: answer.ok }
  const tried = [...used, keyOf(order.complaint, order.action), keyOf(complaint, { ...order.action, on: 'here' })]
  // A command that has worked may only list what could be done later, and `doctor` repeats what must be.
  const next = actions
    .filter((one) => !tried.includes(keyOf(complaint, one)) && one.on !== 'validators')
    .filter((one) => !answer.ok || one.from !== undefined || one.if === 'lost')
    .map((one) => findOrder(world, complaint, one, attempt))
    .find(Boolean)
  return next === undefined || used.length > 2 * MAX_TRIES ? text : follow(world, next, attempt, tried)
}

/** A node that does not start comes first, then the cell, and then the rest. */
function urgencyOf({ node, source }: Complaint): number {
  const rank = ['run', 'known members', 'cell', 'chain', ''].findIndex((start) => source.startsWith(start))
  return rank + (isFull(node) ? 0 : 5)
}

function describeDeadEnd(complaints: Complaint[], answers: Iterable<string>): Failure {
  const fault = complaints.find(({ isWarning, actions }) => !isWarning || !actions.every(isReading))
  const lines = [...complaints.map((one) => `${subjectOf(one)}: ${one.text}`), ...answers].join('\n')
  return fault === undefined
    ? new Failure(`the warning "${complaints[0].source}" has neither an action nor a reason to stay`, lines)
    : new Failure(`the advice does not mend "${fault.source}"`, lines)
}

/** @throws {Failure} if the printed advice does not lead to a mesh with which every `doctor` is content */
export async function followAdvice(world: World): Promise<void> {
  const { system } = world
  const [tries, answers] = [new Map<string, number>(), new Map<string, string>()]
  let firstSeenMs = new Map<string, number>()
  let [followed, lastActedMs] = [0, system.nowMs]
  const listOptions = (complaint: Complaint) =>
    complaint.actions.flatMap((action) => {
      const [key, attempt] = [keyOf(complaint, action), tries.get(keyOf(complaint, action)) ?? 0]
      const order = findOrder(world, complaint, action, attempt)
      return order === undefined ? [] : { key, attempt, order }
    })
  for (;;) {
    const complaints = (await collectComplaints(world)).sort((a, b) => urgencyOf(a) - urgencyOf(b))
    if (complaints.length === 0) return
    for (const one of complaints) if (!firstSeenMs.has(subjectOf(one))) world.note(`${subjectOf(one)}: ${one.text}`)
    firstSeenMs = new Map(complaints.map(subjectOf).map((key) => [key, firstSeenMs.get(key) ?? system.nowMs]))
    const [next] = complaints
      .filter((one) => one.source === 'run' || system.nowMs - firstSeenMs.get(subjectOf(one))! >= SECOND_LOOK_MS)
      .flatMap(listOptions)
      .filter(({ attempt }) => attempt < MAX_TRIES && followed < MAX_FOLLOWED)
      .sort((a, b) => a.attempt - b.attempt)
    // A finding that has just appeared may be the reason why earlier advice has failed, so nothing is repeated before it.
    const isNewsDue =
      system.nowMs - lastActedMs < 2 * SECOND_LOOK_MS &&
      complaints.flatMap(listOptions).some(({ attempt }) => attempt === 0)
    if (next !== undefined && (next.attempt === 0 || !isNewsDue)) {
      const { node, text } = next.order.complaint
      world.note(`${node.id} is told: ${text}`, true)
      tries.set(next.key, next.attempt + 1)
      const answer = await follow(world, next.order, next.attempt)
      if (answer !== '') answers.set(node.id, `${node.id} was last told: ${answer}`)
      followed++
      lastActedMs = system.nowMs
      // A command may have stopped the node, and its peers need a moment to find it again.
      await Promise.all(world.members().map((one) => world.start(one)))
      await delay(6000)
    } else if (system.nowMs - lastActedMs > PATIENCE_MS) throw describeDeadEnd(complaints, answers.values())
    else await delay(2000 + (system.nowMs - lastActedMs) / 4)
  }
}
