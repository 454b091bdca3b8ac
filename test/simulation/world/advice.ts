/** The operators run `doctor` on their machines and do what it says, until it is content or they are at a dead end. */
import { setTimeout as delay } from 'node:timers/promises'
import { Failure } from './failure.ts'
import type { Complaint, Node, Remedy } from './types.ts'
import { explain, isFull, type World } from './world.ts'

/** Nobody acts on a finding that passes within this time. */
const SECOND_LOOK_MS = 15_000
/** With no advice left, the operators wait this long for the mesh to mend itself. */
const PATIENCE_MS = 150_000
/** Advice goes in a circle if it is still printed after it was followed this often. */
const MAX_TRIES = 3
const MAX_FOLLOWED = 40

interface Option {
  complaint: Complaint
  remedy: Remedy
}

const subjectOf = ({ node, source }: Complaint): string => `${node.id} ${source}`

async function examine(world: World, node: Node): Promise<Complaint[]> {
  if (!(await world.start(node)))
    return [{ node, source: 'run', text: node.lastError ?? 'the node does not get ready' }]
  const findings = (await world.get(node, 'doctor'))?.findings
  if (findings === undefined) return [{ node, source: 'run', text: node.lastError ?? 'the node does not answer' }]
  return findings
    .filter(({ ok, remedy }) => !ok || remedy !== undefined)
    .map(({ check, ok, message, remedy }) => ({ node, source: check, text: `${message}; ${remedy}`, isWarning: ok }))
}

function findOptions(world: World, printed: Complaint): Option[] {
  const complaint = { ...printed, text: printed.text.replaceAll(/--path \S+ /g, '') }
  return world.features
    .flatMap(({ remedies = [] }) => remedies)
    .filter(({ advice, heedsWarning }) => advice.test(complaint.text) && (heedsWarning || !complaint.isWarning))
    .filter(({ applies }) => applies === undefined || applies(complaint))
    .map((remedy) => ({ complaint, remedy }))
}

export async function collectComplaints(world: World): Promise<Complaint[]> {
  const all = (await Promise.all(world.members().map((node) => examine(world, node)))).flat()
  for (const feature of world.features) all.push(...((await feature.review?.()) ?? []))
  return all
    .filter((one) => one.node.state === 'member' && !world.features.some(({ accepts }) => accepts?.(one)))
    .filter((one) => !one.isWarning || findOptions(world, one).length > 0)
}

/** Follows one piece of advice, and then the advice in its answer. @returns the last answer */
async function follow(world: World, { complaint, remedy }: Option, used: Remedy[] = []): Promise<string> {
  const answer = await remedy.follow(complaint)
  if (answer === undefined) return ''
  const [text, tried] = [explain(answer), [...used, remedy]]
  const options = findOptions(world, { node: complaint.node, source: 'answer', text, isWarning: answer.ok })
  const next = options.find((option) => !tried.includes(option.remedy))
  return next === undefined ? text : follow(world, next, tried)
}

/** A node that does not start comes first, then the cell, and then the rest. */
function urgencyOf({ node, source }: Complaint): number {
  const rank = [/^run$/, /^known members$/, /^cell/, /^record/, /./].findIndex((one) => one.test(source))
  return rank + (isFull(node) ? 0 : 5)
}

/** @throws {Failure} if the printed advice does not lead to a mesh with which every `doctor` is content */
export async function followAdvice(world: World): Promise<void> {
  const { system } = world
  const [tries, answers] = [new Map<string, number>(), new Map<string, string>()]
  const refused: string[] = []
  let firstSeenMs = new Map<string, number>()
  let [followed, lastActedMs] = [0, system.nowMs]
  // Several findings of one node often give the same advice.
  const keyOf = ({ complaint, remedy }: Option) =>
    `${complaint.node.id} ${remedy.advice} ${/baf\w+/.exec(complaint.text)}`
  const triesOf = (option: Option): number => tries.get(keyOf(option)) ?? 0
  for (;;) {
    const complaints = (await collectComplaints(world)).sort((a, b) => urgencyOf(a) - urgencyOf(b))
    if (complaints.length === 0) return
    for (const one of complaints) if (!firstSeenMs.has(subjectOf(one))) world.note(`${subjectOf(one)}: ${one.text}`)
    firstSeenMs = new Map(complaints.map(subjectOf).map((key) => [key, firstSeenMs.get(key) ?? system.nowMs]))
    const [next] = complaints
      .filter((one) => one.source === 'run' || system.nowMs - firstSeenMs.get(subjectOf(one))! >= SECOND_LOOK_MS)
      .flatMap((one) => findOptions(world, one))
      .filter((option) => triesOf(option) < MAX_TRIES && followed < MAX_FOLLOWED)
      .sort((a, b) => triesOf(a) - triesOf(b))
    // A finding that has just appeared may be the reason why earlier advice has failed, so nothing is repeated before it.
    const isNewsDue =
      system.nowMs - lastActedMs < 2 * SECOND_LOOK_MS &&
      complaints.flatMap((one) => findOptions(world, one)).some((option) => triesOf(option) === 0)
    if (next !== undefined && (triesOf(next) === 0 || !isNewsDue)) {
      const { complaint } = next
      world.note(`${complaint.node.id} is told: ${complaint.text}`, true)
      tries.set(keyOf(next), triesOf(next) + 1)
      const answer = await follow(world, next)
      if (answer !== '') answers.set(complaint.node.id, `${complaint.node.id} was last told: ${answer}`)
      // Only other advice that was not refused can have changed the facts.
      if (!answer.includes('E_RECOVERY_REFUSED')) refused.length = 0
      else if (
        refused.push(complaint.text + answer) &&
        refused.filter((one) => one === refused.at(-1)).length === MAX_TRIES
      )
        world.report('refused advice is repeated', `${subjectOf(complaint)}: ${complaint.text}\n${answer}`)
      followed++
      lastActedMs = system.nowMs
      // A command may have stopped the node, and its peers need a moment to find it again.
      await Promise.all(world.members().map((node) => world.start(node)))
      await delay(6000)
    } else if (system.nowMs - lastActedMs > PATIENCE_MS) {
      const lines = [...complaints.map((one) => `${subjectOf(one)}: ${one.text}`), ...answers.values()]
      throw new Failure(`the advice does not mend "${complaints[0].source}"`, lines.join('\n'))
    } else await delay(2000 + (system.nowMs - lastActedMs) / 4)
  }
}
