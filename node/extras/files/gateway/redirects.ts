import { HttpError } from './answer.ts'

export const MAX_REDIRECTS_BYTES = 65_536
const STATUSES = new Set([200, 301, 302, 303, 307, 308, 404, 410, 451])

/** One line of a `_redirects` file (https://specs.ipfs.tech/http-gateways/web-redirects-file/). */
interface Rule {
  from: string[]
  to: string
  status: number
}

export function malformedRedirects(why: string): HttpError {
  return new HttpError(500, `could not parse _redirects: ${why}`)
}

/** @throws {HttpError} 500, naming the line */
export function parseRedirects(text: string): Rule[] {
  return text.split('\n').flatMap((line, index) => {
    const [from = '', to = '', status = '301', ...more] = line.trim().split(/\s+/)
    if (from === '' || from.startsWith('#')) return []
    const refuse = (why: string): never => {
      throw malformedRedirects(`line ${index + 1}: ${why}`)
    }
    if (to === '' || more.length > 0) refuse('a rule is FROM TO [STATUS]')
    if (!from.startsWith('/') || from.slice(0, -1).includes('*')) refuse('FROM begins with / and may end with *')
    if (!/^(\/|(https?|ipfs|ipns):\/\/)/.test(to)) refuse('TO is a path or a URL')
    if (status.endsWith('!')) refuse('forced redirects (or "shadowing") are not supported')
    if (!STATUSES.has(Number(status))) refuse(`status code ${status.slice(0, 16)} is not supported`)
    if (!status.startsWith('3') && !to.startsWith('/')) refuse('only a redirect can lead to another site')
    return [{ from: from.split('/').filter(Boolean), to, status: Number(status) }]
  })
}

/** @returns the status of the first rule that matches, and its target with the placeholders filled in */
export function matchRedirect(rules: readonly Rule[], segments: readonly string[]): Omit<Rule, 'from'> | undefined {
  for (const { from, to, status } of rules) {
    const values = match(from, segments)
    if (values === undefined) continue
    return { status, to: to.replace(/:([A-Za-z]\w*)/g, (written, name: string) => values.get(name) ?? written) }
  }
  return undefined
}

/** @returns the values of the placeholders, escaped for a URL */
function match(pattern: readonly string[], segments: readonly string[]): Map<string, string> | undefined {
  const values = new Map<string, string>()
  for (const [at, part] of pattern.entries()) {
    if (part.endsWith('*')) {
      const [start, rest] = [part.slice(0, -1), segments.slice(at).join('/')]
      if (!rest.startsWith(start)) return undefined
      // Empty names are dropped, or `/:splat` could become `//host`.
      const names = rest.slice(start.length).split('/').filter(Boolean)
      return values.set('splat', names.map(encodeURIComponent).join('/'))
    }
    const segment = segments[at]
    if (segment === undefined) return undefined
    if (part.startsWith(':')) values.set(part.slice(1), encodeURIComponent(segment))
    else if (part !== segment && part !== encodeURIComponent(segment)) return undefined
  }
  return pattern.length === segments.length ? values : undefined
}

/** The parameters of the request are kept, and replace those of the rule that have the same name. */
export function locationOf(to: string, query: URLSearchParams): string {
  const [, path = '', own = '', fragment = ''] = /^([^?#]*)\??([^#]*)(.*)$/s.exec(to) ?? []
  const merged = new URLSearchParams([...new URLSearchParams(own)].filter(([name]) => !query.has(name)))
  for (const [name, value] of query) merged.append(name, value)
  const location = `${path}${merged.size === 0 ? '' : `?${merged}`}${fragment}`
  return location.replace(/[^\x21-\x7e]+/gu, (text) => encodeURIComponent(text.toWellFormed()))
}
