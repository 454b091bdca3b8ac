import { CodedError } from '../../../../protocols/shared/errors.ts'
import { list, printable, printableLines, table } from '../../../base/cli/text.ts'
import type { JobDocument, NodeVerdict } from './routes.ts'

const HINTS: Record<string, string> = {
  time: 'raise --time-limit if the program needs longer',
  fuel: 'raise --fuel if the program needs more',
  memory: 'raise --memory, or read large inputs in pieces',
  output: 'raise --max-output if the program needs to write more',
  input: 'check that a running node has the program and its inputs',
  operators:
    'an operator opts in by setting jobs.guest_seconds_per_day, and one that abstains needs the same release as this node',
}

export function failureOf({ state, cause, reason }: Pick<JobDocument, 'state' | 'cause' | 'reason'>): CodedError {
  const what = state === 'failed' ? `failed (${cause})` : `is ${state}`
  const message = printable(`the job ${what}${reason === null ? '' : `: ${reason}`}`)
  return new CodedError('E_JOB_FAILED', message, { hint: HINTS[cause ?? ''] })
}

export const logText = (log: string): string => printableLines(log) + (log === '' || log.endsWith('\n') ? '' : '\n')

export const verdictsText = (nodes: readonly NodeVerdict[]): string =>
  table(
    ['NODE', 'INPUTS HELD', 'CAN TAKE IT'],
    nodes.map(({ node, inputsHeld, obstacle }) => [
      node,
      `${inputsHeld}`,
      obstacle === null ? 'yes' : `no: ${obstacle}`,
    ]),
  )

export function jobText(job: JobDocument, width: number | undefined): string {
  const { id, name, program, state, phase, node, cause, reason, result, runtime, votes, retries, changed } = job
  const submitter = job.submitters?.join(', ')
  const shown = {
    id,
    name,
    program,
    submitter,
    state,
    gate: job.whenLocked,
    phase,
    node,
    cause,
    reason,
    result,
    runtime,
    votes,
    retries,
    changed,
  }
  const pairs = Object.entries(shown).flatMap(([label, value]): [string, string][] =>
    value ? [[label, `${value}`]] : [],
  )
  return [list(pairs, width).trimEnd(), ...(job.nodes ? ['', verdictsText(job.nodes)] : [])].join('\n')
}
