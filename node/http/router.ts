import { CodedError } from '../../protocols/shared/errors.ts'
import type { Route } from './route.ts'

const REST = '/*'

/** What a request asks for (RFC 9112 §3.2). */
export interface Target {
  /** Those at its path, one for each method. */
  routes: readonly Route[]
  /** Without dot segments. */
  path: string
  search: string
}

export class Router {
  readonly #exact: Map<string, Route[]>
  readonly #withRest: Route[]

  constructor(routes: readonly Route[]) {
    const exact = routes.filter((route) => !hasRest(route))
    this.#exact = Map.groupBy(exact, ({ path }) => path)
    this.#withRest = routes.filter(hasRest)
  }

  /** @throws {CodedError} E_PARAMETER */
  find(url: string): Target {
    const routes = this.#exact.get(url)
    if (routes !== undefined) return { routes, path: url, search: '' }
    const { pathname, search } = parse(url)
    const path = pathname.replace(/%[0-7][\da-f]/gi, unescapeUnreserved)
    const isAbove = (route: Route): boolean => `${path}/`.startsWith(route.path.slice(0, -1))
    return { routes: this.#exact.get(path) ?? this.#withRest.filter(isAbove), path, search }
  }
}

/** With `rest`, where the route has it. @throws {CodedError} E_NO_ROUTE for a lone `%` in that */
export function queryOf(route: Route, { path, search }: Target): URLSearchParams {
  const query = new URLSearchParams(search)
  try {
    if (hasRest(route)) query.append('rest', decodeURIComponent(path.slice(route.path.length - 1)))
  } catch {
    throw noRoute()
  }
  return query
}

export function noRoute(): CodedError {
  return new CodedError('E_NO_ROUTE', 'there is nothing at this path', {
    hint: 'see /api/v1/openapi.json for what there is',
  })
}

function hasRest({ path }: Route): boolean {
  return path.endsWith(REST)
}

function parse(url: string): URL {
  const absolute = url.startsWith('/') ? `http://node${url}` : url
  // `URL` would take a backslash for a slash, and a proxy before us would not.
  const parsed = /^https?:\/\/[^?\\]*(\?|$)/.test(absolute) ? URL.parse(absolute) : null
  if (parsed === null) throw new CodedError('E_PARAMETER', 'the request has no valid path')
  return parsed
}

/** `%41` is the same path as `A`, but `%2F` not as `/` (RFC 3986 §6.2.2.2). */
function unescapeUnreserved(escaped: string): string {
  const character = decodeURIComponent(escaped)
  return /[\w.~-]/.test(character) ? character : escaped
}
