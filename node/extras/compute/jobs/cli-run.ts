import { basename } from 'node:path'
import { text } from 'node:stream/consumers'
import { Option, type Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import {
  countArgument,
  durationArgument,
  examples,
  listArgument,
  pairArgument,
  sizeArgument,
} from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'
import { listDirectory, readContent } from '../../../files/content/index.ts'
import { addPin } from '../../../files/pins/index.ts'
import { invalid, Uploads } from './cli-files.ts'
import { jobLogs, planJob, runJob, showJob, type JobDocument, type JobRequest } from './routes.ts'
import { failureOf, logText, verdictsText } from './text.ts'

const MAX_EACH = 1000
const CELL_ONLY = [
  'label',
  'region',
  'idle',
  'after',
  'each',
  'operators',
  'agree',
  'rerun',
  'detach',
  'whenLocked',
  'share',
]
const FLAG_OF: Record<string, string> = {
  inputs: '--input',
  memoryBytes: '--memory',
  outputBytes: '--max-output',
  timeLimitSeconds: '--time-limit',
  labels: '--label',
  whenLocked: '--when-locked',
  args: 'an argument',
}

interface Flags extends Partial<
  Pick<
    JobRequest,
    'env' | 'stdin' | 'fuel' | 'random' | 'after' | 'region' | 'idle' | 'operators' | 'agree' | 'whenLocked'
  >
> {
  input?: Record<string, string>
  label?: Record<string, string>
  each?: Record<string, string>
  memory?: number
  maxOutput?: number
  timeLimit?: number
  rerun?: true
  share?: string[]
  detach?: true
  local?: true
  output?: string
}

function jobFlags(command: Command): Command {
  return command
    .argument('<program>', 'a .ts, .js or .wasm file, a CID or a @name')
    .argument('[args...]', 'its arguments; put -- before those that begin with a hyphen')
    .option('-i, --input <name=source>', 'a file, directory, CID or @name, which appears as /in/NAME', pairArgument)
    .option('-e, --env <key=value>', 'an environment variable', pairArgument)
    .option('--stdin <source>', 'a file, CID or @name to read as stdin; - passes this command’s stdin')
    .option('--memory <size>', 'the memory limit (default 256MiB)', sizeArgument)
    .option('--max-output <size>', 'the limit of stdout, stderr and files together (default 16MiB)', sizeArgument)
    .option('--time-limit <duration>', 'end the job after this long (default 60s)', durationArgument)
    .option('--fuel <n>', 'end the job after about this many calls and loop iterations', countArgument(1))
    .option('--random', 'give the job real randomness, as for keys and UUIDs; an earlier result is then never reused')
    .option('--after <job>', 'start when that job is done, with its result as /in/after')
    .option('--label <key=value>', 'run only on a node with this label', pairArgument)
    .option('--region <region>', 'prefer nodes with this region label')
    .option('--idle', 'run only on a node that has nothing else to do')
    .option('--when-locked <signal>', 'run only while the chain reports this signal, or `clocks`, as locked')
    .option('--operators <n>', 'have this many operators run it, yours included', countArgument(1, 16))
    .option('--agree <k>', 'how many of them must sign the same result (default: a majority)', countArgument(1, 16))
}

/** Checks the flags before any file is read. Sources are still as they were typed. */
function requestOf(program: string, args: string[], flags: Flags): JobRequest {
  const { env, stdin, fuel, random, after, region, idle, operators, agree } = flags
  const limits = { memoryBytes: flags.memory, outputBytes: flags.maxOutput, timeLimitSeconds: flags.timeLimit, fuel }
  const where = { after, region, idle, operators, agree, labels: flags.label, whenLocked: flags.whenLocked }
  const name = printable(basename(program)).slice(0, 60)
  const given = {
    program,
    name,
    args,
    env,
    stdin,
    random,
    inputs: { ...flags.input, ...flags.each },
    ...limits,
    ...where,
  }
  if ([stdin, ...Object.values(given.inputs)].filter((source) => source === '-').length > 1)
    throw invalid('only one source can be -, because stdin is read once', 'give a file for the others')
  const parsed = planJob.params.safeParse(
    Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)),
  )
  if (parsed.success) return parsed.data
  const issue = parsed.error.issues[0]!
  const message =
    issue.code === 'invalid_key' ? `"${String(issue.path[1])}": ${issue.issues[0]!.message}` : issue.message
  const field = String(issue.path[0])
  throw invalid(printable(`${FLAG_OF[field] ?? `--${field}`}: ${message}`), `see ${kairos('job run --help')}`)
}

async function uploaded(client: Client, io: Io, request: JobRequest): Promise<{ request: JobRequest; keep: string[] }> {
  const uploads = new Uploads(client, io)
  const program = await uploads.program(request.program)
  const inputs: Record<string, string> = {}
  for (const [name, source] of Object.entries(request.inputs)) inputs[name] = await uploads.input(source)
  const stdin = request.stdin === undefined ? {} : { stdin: await uploads.input(request.stdin) }
  return { request: { ...request, program, inputs, ...stdin }, keep: uploads.cids }
}

/** Waits for a job's end, and says why it waits whenever the reason changes. */
async function ended(client: Client, io: Io, submitted: JobDocument): Promise<JobDocument> {
  let [job, told] = [submitted, '']
  try {
    for (let isFirst = true; job.state === 'waiting' || job.state === 'assigned'; isFirst = false) {
      if (!isFirst && job.state === 'waiting' && job.reason !== told)
        io.note(printable(`waiting: ${(told = job.reason!)}`))
      job = await client.ask(showJob, { id: job.id, waitSeconds: 2 })
    }
  } catch (error) {
    const fate = codeOf(error) === 'E_UNAUTHORIZED' ? 'is cancelled if the token was revoked' : 'goes on'
    advise(io, `the job ${fate}; see ${kairos(`job status ${job.id}`)}`)
    throw error
  }
  return { ...job, isRemembered: submitted.isRemembered === true }
}

async function print(client: Client, io: Io, job: JobDocument, entry?: string): Promise<void> {
  const stdout = (): AsyncIterable<Uint8Array> => client.bytes(readContent, { path: `${job.result}/stdout` })
  if (io.flags.json) {
    const document = { ...job, entry, stdout: job.result === null ? null : await text(stdout()) }
    return entry === undefined ? io.document(document, () => '') : io.row(document, () => '')
  }
  if (job.log !== null) io.stderr.write(logText((await client.ask(jobLogs, { id: job.id })).stderr))
  if (job.result !== null) for await (const chunk of stdout()) await io.write(chunk)
  const how = job.isRemembered ? 'remembered' : (job.reason ?? `ran on ${job.node}`)
  if (job.state === 'done')
    io.note(printable(`${entry === undefined ? '' : `${entry}: `}result ${job.result} (${how})`))
}

/** Returns one request for each entry of the directory that `--each` names, by the entry's name. */
async function dealt(client: Client, request: JobRequest, each: string[]): Promise<[string, JobRequest][]> {
  const [input, second] = each as [string, string?]
  if (second !== undefined) throw invalid('--each may be given only once', 'pass the other directory with --input')
  const directory = request.inputs[input]!
  const requests: [string, JobRequest][] = []
  for await (const { name, cid } of client.rows(listDirectory, { path: directory })) {
    if (requests.length === MAX_EACH) throw invalid(`--each takes at most ${MAX_EACH} entries`, 'split the directory')
    const isEntry = name !== '' && cid !== directory
    if (!isEntry) throw invalid('--each needs a directory', 'pass a single file with --input')
    requests.push([name, { ...request, inputs: { ...request.inputs, [input]: `${directory}/${name}` } }])
  }
  if (requests.length === 0) throw invalid('the directory of --each is empty', 'check the path')
  return requests.sort(([a], [b]) => (a < b ? -1 : 1))
}

async function runInCell(io: Io, typed: JobRequest, flags: Flags): Promise<void> {
  for (const name of Object.keys(flags.each ?? {}))
    if (Object.hasOwn(flags.input ?? {}, name)) io.note(printable(`warning: --each replaces --input ${name}`))
  const client = createClient(io)
  const { request, keep } = await uploaded(client, io, typed)
  const requests = flags.each ? await dealt(client, request, Object.keys(flags.each)) : [[undefined, request] as const]
  const submitted: [string | undefined, JobDocument][] = []
  for (const [entry, one] of requests) {
    const job = await client.ask(runJob, {
      ...one,
      rerun: flags.rerun === true,
      keep: submitted.length === 0 ? keep : [],
    })
    submitted.push([entry, job])
    if (flags.detach)
      await (entry === undefined ? io.document(job, () => job.id) : io.row({ ...job, entry }, () => job.id))
  }
  let failures = 0
  for (const [entry, first] of flags.detach ? [] : submitted) {
    const job = await ended(client, io, first)
    await print(client, io, job, entry)
    if (job.state === 'done' && job.reason !== null) io.stderr.write(`warning: ${printable(job.reason)}\n`)
    if (job.state === 'done' && flags.share !== undefined) {
      const { share } = await client.ask(addPin, { path: job.result!, share: flags.share })
      if (share !== undefined) io.note(`the result is pinned, and shared with ${share.join(', ')}`)
    }
    if (job.state === 'done') continue
    if (entry === undefined) throw failureOf(job)
    failures++
    io.stderr.write(`${printable(entry)}: ${failureOf(job).message}\n`)
  }
  if (failures > 0) throw new CodedError('E_JOB_FAILED', `${failures} of ${submitted.length} jobs have no result`)
}

export function registerRun(job: Command, io: Io): void {
  const run = jobFlags(job.command('run'))
    .description('run a .ts, .js or .wasm file, or a program by its CID, and print its output')
    .option('--each <name=directory>', 'run one job for each entry, which appears as /in/NAME', pairArgument)
    .option('--rerun', 'run the job again even if it has a result, and compare the results')
    .option('-d, --detach', 'print the job’s id and do not wait')
    .addOption(
      new Option('--share <cells>', 'pin the result, and let these other operators read it; `mesh` means all')
        .argParser(listArgument)
        .conflicts('detach'),
    )
    .addOption(new Option('--local', 'run on this machine, without a node').conflicts(CELL_ONLY))
    .option('-o, --output <directory>', 'with --local, save the files of /out in this new directory')
  examples(
    run,
    'kairos job run count.ts --input book=./book.txt',
    'kairos job run --local tool.wasm --stdin data.csv -- --verbose',
    'kairos job run count.ts --each book=./library --operators 3 --agree 2',
  ).action(async (program: string, args: string[], flags: Flags) => {
    const request = requestOf(program, args, flags)
    if (flags.local) return (await import('./cli-local.ts')).runLocally(io, request, flags.output)
    if (flags.output !== undefined)
      throw invalid('--output needs --local', `save a result with ${kairos('get RESULT/out')}`)
    return runInCell(io, request, flags)
  })
  const plan = jobFlags(job.command('plan')).description('say where a job would run, and why')
  examples(plan, 'kairos job plan count.ts --input book=./book.txt --label gpu=yes').action(
    async (program: string, args: string[], flags: Flags) => {
      const client = createClient(io)
      const { request } = await uploaded(client, io, requestOf(program, args, flags))
      const planned = await client.ask(planJob, request)
      const where =
        planned.node === null
          ? `the job would wait${planned.closedGate ? printable(`, because ${planned.closedGate}`) : ''}`
          : `the job would run on ${printable(planned.node)}`
      const verdict = planned.result === null ? where : `the job has the result ${planned.result} already`
      await io.document(planned, () => `${verdict}\n\n${verdictsText(planned.nodes)}`)
    },
  )
}
