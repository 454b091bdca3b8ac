import type { Route } from './route.ts'
import { Router, type Target } from './router.ts'
import type { Handler } from './serve.ts'

export interface ServedRoutes {
  handlers: readonly Handler[]
  /** The default is the routes of the handlers. A route without a handler answers `E_NOT_IN_ROLE`. */
  routes?: readonly Route[]
  groups?: readonly RouteGroup[]
}

/** Routes that are loaded when the first of them is called. */
export interface RouteGroup {
  has(path: string): boolean
  /** Whether a request without a valid token may load the group. */
  isOpen?(path: string): boolean
  /** Any request loads such a group, so its routes answer as if they had always been there. */
  startsNothing?: true
  load(): Promise<Required<Pick<ServedRoutes, 'routes' | 'handlers'>>>
}

/** The routes of one listener, with their handlers. */
export class RouteTable {
  readonly #routes: Route[] = []
  readonly #handlers = new Map<Route, Handler>()
  readonly #declaredPaths = new Set<string>()
  /** Declared paths that no pending group has. They spare each request a look at all groups. */
  readonly #loadedPaths = new Set<string>()
  #pending: readonly RouteGroup[]
  #router: Router

  constructor({ handlers, routes = handlers.map(({ route }) => route), groups = [] }: ServedRoutes) {
    this.#pending = groups
    this.#router = this.#add(routes, handlers)
  }

  find(url: string): Target {
    return this.#router.find(url)
  }

  pathValues(route: Route, target: Target): [name: string, value: string][] {
    return this.#router.pathValues(route, target)
  }

  handlerOf(route: Route): Handler | undefined {
    return this.#handlers.get(route)
  }

  isPending(path: string): boolean {
    if (this.#loadedPaths.has(path)) return false
    if (this.#pending.some((group) => group.has(path))) return true
    if (this.#declaredPaths.has(path)) this.#loadedPaths.add(path)
    return false
  }

  /** Whether a pending group would start a feature. Only such a group may have a route that upgrades its connection. */
  isDormant(path: string): boolean {
    return this.#pending.some((group) => group.startsNothing !== true && group.has(path))
  }

  isOpen(path: string): boolean {
    return this.#pending.some((group) => group.isOpen?.(path) === true)
  }

  /** Loads the groups that may have a route at this path. @returns undefined if there is nothing to load */
  load(path: string): Promise<unknown> | undefined {
    if (!this.isPending(path)) return undefined
    return Promise.all(this.#pending.filter((group) => group.has(path)).map((group) => this.#loadGroup(group)))
  }

  async #loadGroup(group: RouteGroup): Promise<void> {
    const { routes, handlers } = await group.load()
    // Concurrent calls load the same group, and the first one adds it.
    if (!this.#pending.includes(group)) return
    this.#pending = this.#pending.filter((other) => other !== group)
    this.#router = this.#add(routes, handlers)
  }

  #add(routes: readonly Route[], handlers: readonly Handler[]): Router {
    this.#routes.push(...routes)
    for (const { path } of routes) this.#declaredPaths.add(path)
    for (const handler of handlers) this.#handlers.set(handler.route, handler)
    return new Router(this.#routes)
  }
}
