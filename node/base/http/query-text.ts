import { z } from 'zod'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { refuseRepeatedKey, repeatError } from './repeats.ts'
import type { Route } from './route.ts'

/** The type of a parameter, ignoring wrappers such as defaults. */
type Kind = 'number' | 'boolean' | 'list' | 'object' | 'text'

const TRUE_OR_FALSE = z.stringbool()

/**
 * The inverse of `queryOf`. Text that cannot be converted stays text, so that the schema refuses it.
 *
 * @throws {CodedError} E_PARAMETER for a repeated parameter or invalid JSON
 */
export function readQuery({ params, repeatsLists }: Route, pairs: [string, string][]): Record<string, unknown> {
  const values = new Map<string, unknown>()
  for (const [name, text] of pairs) {
    const schema = Object.hasOwn(params.shape, name) ? params.shape[name] : undefined
    if (repeatsLists && schema !== undefined && kindOfParam(schema) === 'list')
      values.set(name, [...((values.get(name) ?? []) as string[]), text])
    else if (values.has(name) && (schema !== undefined || values.get(name) !== text)) throw repeatError(name)
    else {
      values.set(name, valueOf(schema, name, text))
      if (schema !== undefined && kindOfParam(schema) === 'object') refuseRepeatedKey(text, values.get(name))
    }
  }
  return Object.fromEntries(values)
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
  // For example, a height may be a number or `latest`.
  if (type === 'union') return options!.some((option) => kindOfParam(option) === 'number') ? 'number' : 'text'
  return type === 'number' || type === 'boolean' ? type : 'text'
}

interface Inner {
  innerType?: z.core.$ZodType
  options?: readonly z.core.$ZodType[]
}
