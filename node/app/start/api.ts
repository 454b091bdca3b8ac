import { hasPath } from '../../base/host/on-demand.ts'
import type { Secure, Takeovers } from '../../base/http/first-bytes.ts'
import { PEER_PATH } from '../../base/http/peer-route.ts'
import type { RouteGroup } from '../../base/http/route-table.ts'
import { ApiHost } from '../../base/http/server.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import { optionalService } from '../../base/host/feature.ts'
import { describeOwnApi, loadRoutes, routesOf } from './api-document.ts'
import { createToken, removeApiFiles, writeApiFiles } from '../../base/storage/api-file.ts'
import type { Runtime } from './runtime.ts'

/** Takes the TLS connections to an API that has no certificate of its own. */
const etcd = optionalService<{ secure: Secure }>('etcd')

/** The node's HTTP API. Features register with it first, and it starts listening after they have started. */
export class Api {
  readonly hooks: ApiHost['hooks']
  readonly #runtime: Runtime
  readonly #token = createToken()
  readonly #host: ApiHost

  constructor(runtime: Runtime) {
    const { config, metrics, log } = runtime
    this.#runtime = runtime
    this.#host = new ApiHost({ loadRoutes, token: this.#token, config, metrics, log, scheduler: runtime.scheduler })
    this.hooks = this.#host.hooks
    for (const feature of allFeatures())
      if (feature.authenticator) this.hooks.admit(feature.authenticator(() => runtime.features.load(feature)))
  }

  /** @returns the URL at which the API listens */
  async start(): Promise<string> {
    const { paths, life, features } = this.#runtime
    const handlers = [...features.running.flatMap(({ handlers = [] }) => handlers), describeOwnApi]
    const api = await life.start('api', async () => {
      const routes = await loadRoutes(allFeatures().filter(({ onDemand, routePaths }) => !onDemand && !routePaths))
      const served = { routes, handlers, groups: [...this.#groupsOnDemand(), ...this.#groupsOfPeers()] }
      const secure: Secure = async (socket) => (await features.wake(etcd)) && (await features.load(etcd)).secure(socket)
      return this.#host.serve(served, { directory: paths.root, takeovers: this.#takeovers(), secure })
    })
    await life.hold(
      'api file',
      () => writeApiFiles(paths, { url: api.url, token: this.#token }),
      () => removeApiFiles(paths),
    )
    return api.url
  }

  #takeovers(): Takeovers {
    const takeovers: Takeovers = {}
    for (const feature of allFeatures()) {
      if (feature.takesOver === undefined) continue
      takeovers[feature.takesOver] = async () => {
        const running = await this.#runtime.features.wake(feature)
        return running?.accept?.bind(running)
      }
    }
    return takeovers
  }

  /** These groups have handlers but no routes, so HTTP cannot reach them. */
  #groupsOfPeers(): RouteGroup[] {
    const onDemand = allFeatures().filter(({ peerRoutes, onDemand }) => peerRoutes && onDemand)
    return onDemand.map((feature) => {
      const paths = [`${PEER_PATH}${feature.name}/`]
      const load = async () => ({ routes: [], handlers: (await this.#runtime.features.wake(feature))?.handlers ?? [] })
      return { has: (path) => hasPath({ paths }, path), load }
    })
  }

  #groupsOnDemand(): RouteGroup[] {
    const { features } = this.#runtime
    return allFeatures().flatMap((feature): RouteGroup[] => {
      const { onDemand, routePaths: paths } = feature
      if (paths !== undefined) {
        const load = async () => ({ routes: await routesOf(feature), handlers: await features.serveRoutes(feature) })
        return [{ has: (path) => hasPath({ paths }, path), startsNothing: true, load }]
      }
      if (onDemand === undefined) return []
      const load = async () => ({
        routes: await routesOf(feature),
        handlers: (await features.wake(feature))?.handlers ?? [],
      })
      const isOpen = (path: string) => hasPath({ paths: onDemand.openPaths ?? [] }, path)
      return [{ has: (path: string) => hasPath(onDemand, path), isOpen, load }]
    })
  }
}
