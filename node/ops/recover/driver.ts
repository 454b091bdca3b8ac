// Looks, asks, acts, and looks again. All decisions are in diagnose.ts.
import { isDeepStrictEqual } from 'node:util'
import { command, elsewhere, formatCommand, kairos, suggest, toAdvice } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { createClient } from '../../base/cli/client.ts'
import { confirm } from '../../base/cli/confirm.ts'
import { forThisNode, type Io } from '../../base/cli/io.ts'
import { printable } from '../../base/cli/text.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import type { Start } from '../../base/cli/program.ts'
import { REQUEST_WORDS } from '../../mesh/chain/index.ts'
import { recoverWith } from './advice.ts'
import { diagnose } from './diagnose.ts'
import { LocalNode } from './local-node.ts'
import {
  needsDirectory,
  planOf,
  refusal,
  UNTIL_CONNECTED_MS,
  type Advice,
  type Facts,
  type Plan,
  type Request,
  type Step,
} from './plan.ts'
import { requestOf, type RecoverFlags } from './request.ts'
import { fetchRequest } from './routes.ts'
import { carryOut, POLL_MS, UNTIL_DIALLED_MS, type Work } from './steps.ts'

/** A leader that has just gone is missed within this time. */
const UNTIL_MISSED_MS = 3_000
const TIMEOUT_MS = 45_000
/** No accident takes more plans than this: four stores, the clock, the cell, the chain and the motions. */
const MAX_PLANS = 10
const NOTHING = 'There is nothing to recover.'
/** A node of another role does not see its cell, whose full nodes may all be lost. */
const NOTHING_HERE =
  'There is nothing to recover on this node. To recover the cell, run this command on a full node, or on a new machine if none is left.'

/** What the command prints at its end. The fields of the plan say what is left. */
interface Report extends Plan {
  done: string[]
  /** The kinds of those steps. */
  doneKinds: Step['kind'][]
  /** What their plans have said may be lost. */
  doneLosses: string[]
  /** What the other operators may accept instead of the line, while they are connected to this node. */
  words?: string | undefined
}

/** `kairos recover` */
export async function recover(io: Io, flags: RecoverFlags, start: Start): Promise<void> {
  const node = new LocalNode(io, start, flags.backup)
  const report: Report = { ...planOf({}), done: [], doneKinds: [], doneLosses: [] }
  let whenFine = NOTHING
  try {
    const facts = await node.facts()
    if (facts.cell === null && !('fault' in facts)) whenFine = NOTHING_HERE
    const accept = 'fault' in facts ? flags.accept : await fetchLines(io, flags.accept)
    await follow({ io, node, request: requestOf(facts, { ...flags, ...(accept && { accept }) }) }, flags, report)
  } catch (error) {
    if (report.done.length > 0) await print(io, node, { ...report, steps: [], losses: [], outlook: 'stuck' })
    throw error
  } finally {
    await node.release()
  }
  if (report.outlook !== 'fine') io.exitCode = EXIT.unhealthy
  await print(io, node, report, whenFine)
}

/** Replaces the words of a request by its line. People may type the words in capitals, or with spaces. */
async function fetchLines(io: Io, given: readonly string[] | undefined): Promise<string[] | undefined> {
  if (given === undefined) return undefined
  const [lines, parts] = [given.filter((one) => one.includes('=')), given.filter((one) => !one.includes('='))]
  const typed =
    parts
      .join(' ')
      .toLowerCase()
      .match(/[^\s,-]+/g) ?? []
  while (typed.length > 0) {
    const words = typed.splice(0, 5).join('-')
    if (!REQUEST_WORDS.test(words))
      throw new CodedError('E_INVALID_INPUT', `${words} is neither five words nor a whole line`, {
        hint: suggest`give the words that ${command('status')} shows, or the line that ${command('recover', [], { on: 'cells' })} prints at the other operator`,
      })
    lines.push((await createClient(io).ask(fetchRequest, { words })).line)
  }
  return lines
}

async function follow(work: Work, { yes, dryRun }: RecoverFlags, report: Report): Promise<void> {
  const { io, node, request } = work
  const earlier: Step[][] = []
  const advice: Advice[] = []
  for (;;) {
    const plan = await settledPlan(work)
    Object.assign(report, plan, { advice: [...advice, ...plan.advice] })
    if (plan.steps.length === 0 || dryRun === true) return
    if (earlier.length >= MAX_PLANS || earlier.some((steps) => isDeepStrictEqual(steps, plan.steps)))
      throw refusal(
        'the recovery steps did not solve the problem',
        `run ${kairos('doctor')}, and then this command again`,
      )
    if (io.flags.api !== undefined && plan.steps.some(needsDirectory))
      throw new CodedError('E_USAGE', 'this recovery changes the directory of the node, so it cannot use an API', {
        hint: 'run it on that machine, without --api and KAIROS_API',
      })
    // The question must not be asked without the plan, even under --quiet.
    if (io.flags.json === undefined && (yes === undefined || io.flags.quiet === undefined))
      io.stderr.write(`${planText(io, plan).map(printable).join('\n')}\n`)
    if (yes === undefined) await confirmed(work, plan)
    advice.push(...(await carryOutAll(work, plan, report)))
    earlier.push(plan.steps)
    report.doneLosses.push(...plan.losses)
    const { kind: first } = plan.steps[0]!
    request.isFollowUp ||= !['trust-time', 'trust', 'folders'].includes(first)
    request.isTrusted ||= first === 'trust' || request.isFollowUp
    request.hasTriedFolders ||= first === 'folders'
    if (first === 'new-key') Object.assign(request, { wish: undefined, hasNewKey: true })
    const isRestored = plan.steps.some(({ kind }) => kind === 'restore')
    if (isRestored) request.backup = undefined
    // A retired node cannot start. A restored one would pause the members that still run, so its operator starts it.
    // A service may be waiting for the new stores, or a restore may have to follow.
    const last = report.done.includes(plan.steps.at(-1)!.text) ? plan.steps.at(-1)!.kind : undefined
    if (last === 'retire') node.isLeftStopped = false
    if (last === 'retire' || last === 'restore' || last === 'new-stores' || (isRestored && last === 'new-key'))
      return void Object.assign(report, planOf({ advice }))
  }
}

/** A person may take long to answer, and a member may have returned meanwhile. */
async function confirmed({ io, node, request }: Work, plan: Plan): Promise<void> {
  await confirm(io, 'This cannot be undone.')
  if (!isDeepStrictEqual(diagnose(await node.facts(), request).steps, plan.steps))
    throw refusal(
      'the situation has changed since the plan was made, so it was not carried out',
      'run the command again',
    )
}

/** @returns the advice that follows from the steps */
async function carryOutAll(work: Work, { steps, advice }: Plan, { done, doneKinds }: Report): Promise<Advice[]> {
  const all: Advice[] = []
  for (const step of steps) {
    work.io.signal.throwIfAborted()
    const { notes, endsPlan } = await carryOut(work, step, step === steps.at(-1))
    done.push(step.text)
    doneKinds.push(step.kind)
    all.push(...notes)
    if (endsPlan === true) return all
  }
  return [...all, ...advice]
}

/** Watches until the facts can be believed, and until what mends itself has had its time. */
async function settledPlan({ io, node, request }: Work): Promise<Plan & Pick<Report, 'words'>> {
  const began = performance.now()
  for (let looks = 0; ; looks++) {
    const facts = await node.facts()
    const plan = diagnose(facts, request)
    const words = plan.line === null || 'fault' in facts ? undefined : facts.words
    if (isSettled(plan, facts, request, performance.now() - began)) return { ...plan, words }
    if (looks === 0 && !request.isFollowUp) io.note('Waiting for the other nodes to answer, which can take a minute.')
    await sleep(POLL_MS, io.signal)
  }
}

function isSettled(plan: Plan, facts: Facts, { isFollowUp, keep, wish }: Request, watchedMs: number): boolean {
  if ('fault' in facts) return true
  if (plan.outlook === 'wait') return watchedMs > TIMEOUT_MS
  if (isFollowUp || wish !== undefined || plan.steps[0]?.kind === 'trust') return true
  const isCalm = keep === undefined && plan.problems.length + plan.advice.length === 0
  const lacksEpochs = facts.chain.problem?.details?.kind === 'epochs-missing'
  const givesUpOnOthers = plan.steps.some(
    (step) =>
      ['generation', 'restore', 'set-aside'].includes(step.kind) ||
      (step.kind === 'remove' && !step.isStolen) ||
      (step.kind === 'recover-chain' && (step.without.length > 0 || lacksEpochs)),
  )
  const leastUptimeMs = givesUpOnOthers ? UNTIL_DIALLED_MS : UNTIL_CONNECTED_MS
  return isCalm || (facts.uptimeMs > leastUptimeMs && watchedMs > UNTIL_MISSED_MS)
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)]
}

function planText(io: Io, { problems, steps, losses }: Plan): string[] {
  const asTyped = losses.map((loss) => forThisNode(io, loss))
  const numbered = steps.map(({ text }, at) => `${at + 1}. ${text}`)
  const stops = steps.some(needsDirectory) ? ['If the node runs, the command stops it for this.'] : []
  return [
    ...section('What is wrong:', problems),
    ...section('What this command will do:', [...numbered, ...stops]),
    ...section('What may be lost:', steps.length > 0 && losses.length === 0 ? ['Nothing.'] : asTyped),
  ]
}

function print(
  io: Io,
  { isLeftStopped }: LocalNode,
  { outlook, ...report }: Report,
  whenFine = NOTHING,
): Promise<void> {
  const { done, problems, line, introduction, words } = report
  const canStart = isLeftStopped && (done.length > 0 || outlook === 'fine') && report.steps.length === 0
  const next = report.advice.map(toAdvice)
  // What needs a stopped node comes before its start. The map keeps each sentence in its first place.
  const early = next.filter(({ actions }) => actions.some(({ on, needs }) => on === 'here' && needs === 'stop'))
  const start = suggest`Start this node with ${kairos('up')}, or in this terminal with ${command('run')}.`
  const given = canStart ? [...early, start, ...next] : next
  const all = [...new Map(given.map((one) => [one.text, one])).values()]
  const [advice, asTyped] = [all.map(({ text }) => text), all.map((one) => forThisNode(io, one))]
  const actions = [
    // The report has its line only once, because scripts take it out with grep.
    ...(line === null ? [] : [recoverWith(['--accept', 'LINE'], { on: 'validators' })]),
    ...all.flatMap((one) => one.actions),
  ]
  const lines = [
    ...section('Done:', done),
    ...(problems.length === 0 && done.length === 0 && introduction === null ? [whenFine] : []),
    ...planText(io, { ...report, outlook }),
    ...section('What to do next:', asTyped),
    ...section(
      `The other operators must agree. Tell them these words, which their ${kairos('status')} shows too:`,
      words === undefined ? [] : [words.replaceAll('-', ' ')],
    ),
    ...section(
      words === undefined
        ? 'Other validators must agree. Their operators must run this line on those validators:'
        : 'An operator who cannot reach this node runs this line instead:',
      line === null ? [] : [formatCommand(elsewhere('recover', ['--accept', line]), '')],
    ),
    ...section(
      'If another node refuses this one, run this line there:',
      introduction === null ? [] : [formatCommand(elsewhere('recover', ['--accept', introduction]), '')],
    ),
  ]
  return io.document({ ...report, advice, actions, isStopped: isLeftStopped }, () => lines.map(printable).join('\n'))
}
