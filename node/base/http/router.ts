import { CodedError } from '../../../protocols/shared/errors.ts'
import { pathParameters } from './path-template.ts'
import { API_DOCUMENT, type Route } from './route.ts'

/** The target of a request (RFC 9112 §3.2). */
export interface Target {
  /** The routes that match the path, with the most specific first. */
  routes: readonly Route[]
  /** The path without dot segments. */
  path: string
  search: string
}

interface Pattern {
  route: Route
  names: string[]
  expression: RegExp
}

/** Finds the routes of a path. A literal segment takes precedence over `{name}`, and `{name}` over `*`. */
export class Router {
  readonly #exact = new Map<string, Route[]>()
  readonly #patterns = new Map<Route, Pattern>()

  /** @throws {RangeError} if two routes conflict, or if a path names a parameter that its route lacks */
  constructor(routes: readonly Route[]) {
    checkDistinct(routes)
    const templates = routes.filter(isTemplate).toSorted((a, b) => rankOf(a).localeCompare(rankOf(b)))
    for (const route of templates) this.#patterns.set(route, patternOf(route))
    const literal = routes.filter((route) => !isTemplate(route))
    for (const [path, found] of Map.groupBy(literal, ({ path }) => path))
      this.#exact.set(path, [...found, ...this.#matching(path)])
  }

  /** @throws {CodedError} E_PARAMETER */
  find(url: string): Target {
    const routes = this.#exact.get(url)
    if (routes !== undefined) return { routes, path: url, search: '' }
    const { pathname, search } = parse(url)
    const path = pathname.replace(/%[0-7][\da-f]/gi, unescapeUnreserved)
    return { routes: this.#exact.get(path) ?? this.#matching(path), path, search }
  }

  /** The decoded parameters in the path. @throws {CodedError} E_NO_ROUTE if one is not validly escaped */
  pathValues(route: Route, { path }: Target): [name: string, value: string][] {
    const pattern = this.#patterns.get(route)
    if (pattern === undefined) return []
    const values = pattern.expression.exec(path)!
    try {
      return pattern.names.map((name, index) => [name, decodeURIComponent(values[index + 1] ?? '')])
    } catch {
      throw noRoute()
    }
  }

  #matching(path: string): Route[] {
    return [...this.#patterns.values()].filter(({ expression }) => expression.test(path)).map(({ route }) => route)
  }
}

export function noRoute(): CodedError {
  return new CodedError('E_NO_ROUTE', 'there is nothing at this path', {
    hint: `${API_DOCUMENT} lists all routes`,
    details: { kind: 'unknown-route' },
  })
}

function isTemplate({ path }: Route): boolean {
  return path.includes('{') || path.endsWith('/*')
}

function rankOf({ path }: Route): string {
  const rank = (segment: string): number => (segment === '*' ? 2 : Number(segment.startsWith('{')))
  return path.split('/').map(rank).join('')
}

function patternOf(route: Route): Pattern {
  const names = pathParameters(route.path)
  const unknown = names.find((name) => !(name in route.params.shape))
  if (unknown !== undefined) throw new RangeError(`the route ${route.path} does not declare the parameter ${unknown}`)
  const source = route.path
    .replace(/[.+?^$()|[\]\\]/g, '\\$&')
    .replace(/\{\w+\}/g, '([^/]+)')
    .replace(/\/\*$/, '(?:/(.*))?')
  return { route, names, expression: new RegExp(`^${source}$`) }
}

function checkDistinct(routes: readonly Route[]): void {
  const seen = new Set<string>()
  for (const { method, path } of routes) {
    const key = `${method} ${path.replace(/\{\w+\}/g, '{}')}`
    if (seen.has(key)) throw new RangeError(`two routes answer ${method} ${path}`)
    seen.add(key)
  }
}

function parse(url: string): URL {
  const absolute = url.startsWith('/') ? `http://node${url}` : url
  // `URL` treats a backslash as a slash. A proxy in front of the node does not, so the two would disagree on the path.
  const parsed = /^https?:\/\/[^?\\]*(\?|$)/.test(absolute) ? URL.parse(absolute) : null
  if (parsed === null) throw new CodedError('E_PARAMETER', 'the request has no valid path')
  return parsed
}

/** `%41` and `A` are the same path, but `%2F` and `/` are not (RFC 3986 §6.2.2.2). */
function unescapeUnreserved(escaped: string): string {
  const character = decodeURIComponent(escaped)
  return /[\w.~-]/.test(character) ? character : escaped
}
