import type { z } from 'zod'
import { CodedError, type ErrorDetails } from '../../../protocols/shared/errors.ts'
import { refuseDeepNesting } from '../../../protocols/shared/nesting.ts'
import { parserOf } from '../../../protocols/shared/schema-parser.ts'
import { API_DOCUMENT } from './route.ts'

const parsers = new WeakMap<z.ZodObject, ReturnType<typeof parserOf<Record<string, unknown>>>>()

/** Returns the parameters with their defaults filled in. @throws {CodedError} E_PARAMETER */
export function validateParams(schema: z.ZodObject, input: unknown): Record<string, unknown> {
  refuseDeepNesting(input)
  const parsed = parsers.getOrInsertComputed(schema, () => parserOf(schema))(input)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  const where = issue?.path.join('.')
  throw new CodedError('E_PARAMETER', `${where === '' ? '' : `${where}: `}${issue?.message ?? 'not valid'}`, {
    hint: `parameters: ${Object.keys(schema.shape).join(', ') || 'none'}; see ${API_DOCUMENT}`,
    details: issue && classifyIssue(issue),
  })
}

function classifyIssue(issue: z.core.$ZodIssue): ErrorDetails | undefined {
  if (issue.path.length > 0) return { kind: 'invalid-parameter', subject: issue.path.join('.') }
  return issue.code === 'unrecognized_keys' ? { kind: 'unknown-parameter', subject: issue.keys[0]! } : undefined
}
