import { z } from 'zod'
import { CodedError } from '../../protocols/shared/errors.ts'

/** What a parameter is, under its defaults and the like. */
type Kind = 'number' | 'boolean' | 'list' | 'object' | 'text'

const TRUE_OR_FALSE = z.stringbool()

/**
 * The reverse of `queryOf`; text that is no number or the like stays text, so that the schema refuses it.
 *
 * @throws {CodedError} E_PARAMETER for what should be JSON and is not
 */
export function readQuery(params: z.ZodObject, query: URLSearchParams): Record<string, unknown> {
  return Object.fromEntries([...query].map(([name, text]) => [name, valueOf(params.shape[name], name, text)]))
}

function valueOf(schema: z.core.$ZodType | undefined, name: string, text: string): unknown {
  const kind = schema === undefined ? 'text' : kindOfParam(schema)
  if (kind === 'number') return text.trim() === '' || Number.isNaN(Number(text)) ? text : Number(text)
  if (kind === 'boolean') return TRUE_OR_FALSE.safeParse(text).data ?? text
  if (kind === 'list') return text.split(',').filter((part) => part !== '')
  return kind === 'object' ? parsed(name, text) : text
}

function parsed(name: string, text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw new CodedError('E_PARAMETER', `${name}: give a JSON object`, { cause })
  }
}

export function kindOfParam(schema: z.core.$ZodType): Kind {
  const { type, innerType, options } = schema._zod.def as z.core.$ZodTypeDef & Inner
  if (innerType !== undefined) return kindOfParam(innerType)
  if (type === 'array') return 'list'
  if (type === 'object' || type === 'record') return 'object'
  // Such as a height or `latest`.
  if (type === 'union') return options!.some((option) => kindOfParam(option) === 'number') ? 'number' : 'text'
  return type === 'number' || type === 'boolean' ? type : 'text'
}

interface Inner {
  innerType?: z.core.$ZodType
  options?: readonly z.core.$ZodType[]
}
