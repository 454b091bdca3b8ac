import type { Command } from 'commander'
import { parseDocument, visit } from 'yaml'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { createClient } from '../../../base/cli/client.ts'
import { confirm } from '../../../base/cli/confirm.ts'
import { advise, widthOf, type Io } from '../../../base/cli/io.ts'
import { durationArgument, examples, listArgument, type Register } from '../../../base/cli/program.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { list, table } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { decodeText } from './csv.ts'
import { joinPlan, leavePlan, listPlans, MAX_JOB_BYTES, previewJoin, proposePlan, type PlanDocument } from './routes.ts'

const MAX_FILE_BYTES = 200_000
const NAMES = new Set(['name', 'label', 'classes', 'columns', 'column', 'model'])

/** Names of columns and classes are text as written, so `007` and `true` match the CSV file. */
async function readPlan(io: Io, file: string): Promise<Record<string, unknown>> {
  const document = parseDocument(decodeText(await readBytes(io, file, MAX_FILE_BYTES)))
  const [fault] = document.errors
  if (fault !== undefined) throw new CodedError('E_INVALID_INPUT', `${file}: ${fault.message.split(':\n')[0]}`)
  visit(document, {
    Scalar(key, scalar, path) {
      const isName = path.some((above) => 'key' in above && NAMES.has(String(above.key)))
      if (key !== 'key' && isName) scalar.value = scalar.source ?? scalar.value
    },
  })
  let settings: unknown
  try {
    settings = document.toJS()
  } catch (error) {
    throw new CodedError('E_INVALID_INPUT', `${file}: ${messageOf(error)}`)
  }
  if (settings !== null && typeof settings === 'object' && !Array.isArray(settings)) return { ...settings }
  throw new CodedError('E_INVALID_INPUT', `${file} is not a plan`, { hint: 'docs/extras/learning.md has an example' })
}

async function readJob(io: Io, file: string): Promise<string> {
  if (file.endsWith('.wasm')) return (await readBytes(io, file, MAX_JOB_BYTES)).toString('base64')
  const { encodeScript, packScript } = await import('../sandbox/index.ts')
  return Buffer.from(encodeScript(await packScript(file))).toString('base64')
}

function planText(plan: PlanDocument, width: number | undefined): string {
  const { privacy, model, awaited, reason } = plan
  const pairs = Object.entries({
    plan: `${plan.name} ${plan.cid}`,
    state: plan.state === 'offered' ? `offered by ${plan.proposer} until ${plan.expires}` : plan.state,
    participants: plan.participants.join(', '),
    rounds: `${plan.round} of ${plan.rounds}`,
    privacy: privacy === null ? 'none' : `ε = ${privacy.epsilon}, δ = ${privacy.delta}`,
    data: plan.data,
    'waits for': awaited.length === 0 ? null : awaited.join(', '),
    reason,
    model: model && `${model.name} ${model.cid}`,
  })
  return list(
    pairs.filter((pair): pair is [string, string] => pair[1] !== null),
    width,
  )
}

function plansText(plans: PlanDocument[]): string {
  if (plans.length === 0) return 'this node knows no plans'
  const cellsOf = ({ cid, name, state, round, rounds, privacy, awaited }: PlanDocument) => [
    cid.slice(-12),
    name,
    state,
    `${round}/${rounds}`,
    `${privacy?.epsilon ?? 'none'}`,
    awaited.join(',') || '-',
  ]
  return table(['PLAN', 'NAME', 'STATE', 'ROUND', 'EPSILON', 'WAITS FOR'], plans.map(cellsOf))
}

function addPropose(learn: Command, io: Io): void {
  const command = learn
    .command('propose')
    .description('offer a plan to other operators; prints its CID')
    .argument('<file>', 'the plan, in YAML')
    .requiredOption('--with <operators>', 'at least two other operators, separated by commas', listArgument)
    .option('--join-within <duration>', 'how long the offer stands (default: 7d)', durationArgument)
    .action(async (file: string, flags: { with: string[]; joinWithin?: number }) => {
      const params = { settings: await readPlan(io, file), with: flags.with, joinWithinSeconds: flags.joinWithin }
      const plan = await createClient(io).ask(proposePlan, params)
      await io.document(plan, () => plan.cid)
      if (plan.unreached.length > 0)
        io.note(
          `The offer has not reached ${plan.unreached.join(', ')} yet; the node keeps trying. Their nodes may be down.`,
        )
      advise(
        io,
        suggest`The plan starts when all operators, you included, have run ${elsewhere('learn join', [plan.cid, '--data', 'NAME'], { on: 'cells' })}.`,
      )
    })
  examples(command, 'kairos learn propose plan.yaml --with beta,gamma,delta')
}

function addJoin(learn: Command, io: Io): void {
  const command = learn
    .command('join')
    .description('show what a plan reveals and how much budget it spends, and agree to it')
    .argument('<plan>', 'the plan’s CID or name')
    .requiredOption('--data <name>', 'the data set to train on')
    .option('--name <name>', 'name of the resulting model; by default the plan’s')
    .option('--job <file>', 'your script or WASI module, if the plan takes its vectors from a job')
    .option('--dry-run', 'only check the rows and show the terms')
    .option('-y, --yes', 'agree without being asked')
    .action(async (plan: string, flags: { data: string; name?: string; job?: string; dryRun?: true; yes?: true }) => {
      const client = createClient(io)
      const job = flags.job === undefined ? undefined : await readJob(io, flags.job)
      const params = { data: flags.data, name: flags.name, job }
      const preview = await client.ask(previewJoin, { ...params, plan })
      const terms = list(
        preview.terms.map(({ label, text }) => [label, text]),
        widthOf(io),
      )
      if (flags.dryRun) return io.document(preview, () => terms)
      if (flags.yes) io.note(terms)
      else {
        if (!io.flags.json) io.stderr.write(`${terms}\n`)
        await confirm(io, 'Joining the plan on these terms cannot be undone.')
      }
      const joined = await client.ask(joinPlan, { ...params, plan: preview.plan.cid })
      await io.document(joined, () => `joined ${joined.name}; training starts when all participants have joined`)
    })
  examples(command, 'kairos learn join digits --data digits', 'kairos learn join digits --data digits --dry-run')
}

function addStatus(learn: Command, io: Io): void {
  const isBusy = ({ state, round, model }: PlanDocument): boolean =>
    state === 'joined' || state === 'running' || (round > 0 && model === null)
  const command = learn
    .command('status')
    .description('show the plans, their rounds, and which participants they wait for')
    .argument('[plan]', 'the plan’s CID or name')
    .option('--wait', 'wait until the plans that this node has joined are over; fail if one ended early')
    .action(async (plan: string | undefined, { wait }: { wait?: true }) => {
      const client = createClient(io)
      let { plans } = await client.ask(listPlans, { plan })
      const watched = new Set(plans.filter((one) => isBusy(one) || plans.length === 1).map(({ cid }) => cid))
      const poll = async (): Promise<void> => {
        while (plans.some(isBusy)) {
          await sleep(200, io.signal)
          plans = (await client.ask(listPlans, { plan })).plans
        }
      }
      if (wait) await io.waitFor('the training to end', poll())
      if (wait && plans.some(({ cid, state }) => watched.has(cid) && state !== 'done')) io.exitCode = EXIT.error
      await io.document({ plans }, (width) =>
        plan === undefined ? plansText(plans) : plans.map((one) => planText(one, width)).join('\n'),
      )
      if (wait && plans.length === 1 && plans[0]!.state === 'offered')
        advise(
          io,
          `There is nothing to wait for, because this node has not joined the plan. Run ${kairos('learn join')} first.`,
        )
    })
  examples(command, 'kairos learn status', 'kairos learn status digits --wait')
}

export const register: Register = (program, io) => {
  const learn = program.command('learn').description('train a model with other operators without sharing data')
  examples(learn, 'kairos learn propose plan.yaml --with beta,gamma', 'kairos learn join digits --data digits')
  addPropose(learn, io)
  addJoin(learn, io)
  addStatus(learn, io)
  routeVerb(learn, io, leavePlan, {
    description: 'end a plan for all participants; the budget is refunded only if no vector has left this node',
    examples: ['kairos learn leave digits'],
    text: planText,
  })
}
