import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Message } from './engines/engine.ts'
import { parseJson } from './manifest.ts'
import { job, type Job } from './schemas.ts'

const anyMessage = z.looseObject({})

export const jsonBytes = (value: object): Buffer<ArrayBuffer> => Buffer.from(JSON.stringify(value))

/** @throws {CodedError} E_INVALID_INPUT */
export function readJob(bytes: Uint8Array): Job {
  const { data } = job.safeParse(parseJson(bytes))
  if (data === undefined) throw new CodedError('E_INVALID_INPUT', 'the job is not valid')
  return data
}

export async function* readMessages(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Message> {
  for await (const bytes of chunks) yield checked(anyMessage, parseJson(bytes))
}

/** Asks for an answer of one message. */
export async function askOnce<T>(answer: AsyncIterable<Message>, schema: z.ZodType<T>): Promise<T> {
  let message: Message | undefined
  for await (const one of answer) {
    if (message !== undefined) throw malformed()
    message = one
  }
  return checked(schema, message)
}

export function checked<T>(schema: z.ZodType<T>, message: unknown): T {
  const parsed = schema.safeParse(message)
  if (!parsed.success) throw malformed()
  return parsed.data
}

function malformed(): CodedError {
  return new CodedError('E_ENGINE', 'the answer of the engine or its member is not valid')
}
