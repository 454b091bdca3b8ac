import { hash } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { create as digestOf } from 'multiformats/hashes/digest'
import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { isCid } from '../../../../protocols/shared/content-path.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { gateSignal } from '../../sensing/gates/index.ts'

export const MIB = 2 ** 20
export const DEFAULTS = { memoryBytes: 256 * MIB, outputBytes: 16 * MIB, timeLimitSeconds: 60 }
export const MAX_PROGRAM_BYTES = 64 * MIB
/** The input under which a job finds the result of the job that it follows. */
export const AFTER_INPUT = 'after'

export const MAX_CID_LENGTH = 240

const cid = z.string().max(MAX_CID_LENGTH).refine(isCid)
const word = z
  .string()
  .max(1024)
  .regex(/^[^\0]*$/)
  .refine((text) => text.isWellFormed())

export const fields = {
  args: z.array(word).max(256),
  env: z.record(z.string().regex(/^(?!__proto__$)[A-Za-z_]\w{0,127}$/, 'give a name of letters, digits and _'), word),
  inputName: z.string().regex(/^[A-Za-z0-9][\w.-]{0,63}$/, 'give a name of letters, digits, ., _ and -'),
  memoryBytes: z
    .int()
    .min(MIB, 'give at least 1 MiB')
    .max(4095 * MIB, 'give less than 4 GiB'),
  outputBytes: z
    .int()
    .min(1)
    .max(64 * MIB, 'give at most 64 MiB'),
  fuel: z.int().min(1),
  timeLimitSeconds: z.number().min(0.001).max(86_400, 'give at most one day'),
}

/**
 * Everything that determines a result. `v` must rise when the sandbox or its engine changes a result that was right.
 * Released nodes cannot decode another `v`, so a correction of wrong results keeps it.
 */
const spec = z.strictObject({
  v: z.literal(1),
  program: cid,
  args: fields.args,
  env: fields.env,
  stdin: cid.exactOptional(),
  inputs: z.record(fields.inputName, cid),
  after: cid.exactOptional(),
  memoryBytes: fields.memoryBytes,
  outputBytes: fields.outputBytes,
  fuel: fields.fuel.exactOptional(),
  /** It changes no result, but a gated job must not share its id with one that may run at any time. */
  whenLocked: gateSignal.exactOptional(),
  /** The job gets real randomness. These bytes only give each submission an id of its own, and seed nothing. */
  random: bytes(16, 16).exactOptional(),
})
export type Spec = z.infer<typeof spec>

export const specCodec = defineCodec('job', 2048, spec)

export function idOf(encoded: Uint8Array): string {
  return CID.createV1(dagCbor.code, digestOf(0x12, hash('sha256', encoded, 'buffer'))).toString()
}

/** Every node computes the same seed for a job, and no two jobs share one. A random job has none. */
export function seedOf(job: Spec): Uint8Array | undefined {
  return job.random ? undefined : Uint8Array.from(hash('sha256', dagCbor.encode(job), 'buffer').subarray(0, 16))
}

/** Replaces the job that a job follows with that job's result. */
export function withPrevious({ after: _after, ...rest }: Spec, result: string): Spec {
  return { ...rest, inputs: { ...rest.inputs, [AFTER_INPUT]: result } }
}
