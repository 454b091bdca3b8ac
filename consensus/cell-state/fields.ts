import { z } from 'zod'
import { MAX_CERTIFICATE_BYTES } from './limits.ts'

/** The schemas of command fields. Their validity depends on the bytes alone. */
export const whole = z.int().min(0)

export const bytesOf = (min: number, max: number) =>
  z
    .instanceof(Uint8Array)
    .refine(({ byteLength }) => byteLength >= min && byteLength <= max, `must be ${min}–${max} bytes`)

export const text = (max: number) =>
  z
    .string()
    .max(max)
    // oxlint-disable-next-line no-control-regex
    .regex(/^[^\u0000-\u001f\u007f-\u009f]*$/, 'has control characters')
    .refine((value) => value.isWellFormed(), 'is not well-formed Unicode')

export const peerIdSchema = z.string().regex(/^[1-9A-HJ-NP-Za-km-z]{40,64}$/, 'must be a base58 peer id')

export const incarnationSchema = bytesOf(16, 16)
export const certificateSchema = bytesOf(1, MAX_CERTIFICATE_BYTES)
export const nonceSchema = bytesOf(16, 16)
export const reasonSchema = text(256)
export const rootSchema = bytesOf(36, 36)

const part = z
  .int()
  .min(-(2 ** 30))
  .max(2 ** 30)
/** A complex number whose parts are Q1.30 integers. */
export const complexSchema = z.tuple([part, part])
