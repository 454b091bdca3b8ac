import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { jsonIn } from '../../../../protocols/shared/json-in.ts'
import type { Sandbox } from '../sandbox/index.ts'
import { UNIT } from './masking.ts'

const MAX_VALUE = 1e9
const MEBIBYTE = 2 ** 20

interface JobRound {
  program: Uint8Array
  data: Uint8Array
  weights: Float64Array
  round: number
  timeLimitMs: number
}

/** Runs the operator's own program on this node. Neither its inputs nor its output become content. */
export async function vectorOfJob(sandbox: Sandbox, job: JobRound, signal: AbortSignal): Promise<Float64Array> {
  const { program, data, weights, round, timeLimitMs } = job
  const files: Record<string, Uint8Array> = { data, model: Buffer.from(JSON.stringify(Array.from(weights))) }
  const task = {
    programKey: Buffer.from(sha256(program)).toString('hex'),
    args: [`${round}`],
    env: {},
    inputs: Object.entries(files).map(([name, { length }]) => ({
      name,
      type: 'file' as const,
      size: length,
      ref: name,
    })),
    memoryBytes: 512 * MEBIBYTE,
    outputBytes: 32 * MEBIBYTE,
  }
  const source = {
    program: async () => program,
    list: async () => [],
    read: async (ref: string, offset: number, length: number) =>
      new Uint8Array(files[ref]!.subarray(offset, offset + length)),
  }
  const outcome = await sandbox.run(task, { source, timeLimitMs, signal })
  const refuse = (fault: string) => new CodedError('E_INVALID_INPUT', `the job ${fault}`)
  if ('cause' in outcome) throw refuse(`failed: ${outcome.message}`)
  if (outcome.exitCode !== 0) throw refuse(`ended with exit code ${outcome.exitCode}`)
  const values = parsed(outcome.stdout)
  const isValue = (value: unknown) => typeof value === 'number' && Math.abs(value) <= MAX_VALUE
  if (!Array.isArray(values) || values.length !== weights.length || !values.every(isValue))
    throw refuse(`must return a JSON list of ${weights.length} numbers between -${MAX_VALUE} and ${MAX_VALUE}`)
  return new Float64Array(values).map((value) => Math.round(value * UNIT))
}

function parsed(bytes: Uint8Array): unknown {
  return jsonIn(Buffer.from(bytes).toString())
}
