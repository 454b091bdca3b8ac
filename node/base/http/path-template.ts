import { CodedError } from '../../../protocols/shared/errors.ts'

/** Matches `{name}`, which stands for one segment, and a final `*`, which stands for the parameter `rest`. */
const PLACEHOLDER = /\{(\w+)\}|\*$/g

/** The names of the parameters in a route's path, in their order. */
export function pathParameters(template: string): string[] {
  return [...template.matchAll(PLACEHOLDER)].map(([, name = 'rest']) => name)
}

/**
 * Puts parameters into a route's path, and returns the path with the parameters that remain.
 *
 * @throws {CodedError} E_PARAMETER for a value that would lead to another route
 */
export function fillPath(template: string, params: object): { path: string; remaining: object } {
  const remaining: Record<string, unknown> = { ...params }
  const path = template.replace(PLACEHOLDER, (_, name: string | undefined) => {
    const value = String(remaining[name ?? 'rest'] ?? '')
    delete remaining[name ?? 'rest']
    if (name === undefined) return value.split('/').map(encodeURIComponent).join('/')
    if (/^\.{0,2}$/.test(value)) throw new CodedError('E_PARAMETER', `${name}: must not be empty, "." or ".."`)
    return encodeURIComponent(value)
  })
  return { path, remaining }
}
