import { CodedError } from '../../../../protocols/shared/errors.ts'

/** Refuses a value that would come back from JSON as another. A field may be undefined. @throws {CodedError} E_PARAMETER */
export function requireJson(value: unknown, place: string, above: readonly unknown[] = []): void {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return
  const [isArray, tag] = [Array.isArray(value), Object.prototype.toString.call(value).slice(8, -1)]
  const isPlain = isArray || (tag === 'Object' && typeof (value as { toJSON?: unknown }).toJSON !== 'function')
  if (!isPlain || above.includes(value)) {
    const what = isPlain ? 'a circular reference' : typeof value === 'number' ? `${value}` : `of the type ${tag}`
    throw new CodedError('E_PARAMETER', `${place} is ${what}, which JSON cannot hold`, {
      hint: 'turn it into a text, a finite number, an array or a plain object',
    })
  }
  for (const [key, inner] of Array.isArray(value) ? value.entries() : Object.entries(value as object))
    if (isArray || inner !== undefined) requireJson(inner, `${place}.${key}`, [...above, value])
}
