import { ApiHost } from '../http/server.ts'
import { describeOwnApi, ROUTES } from '../routes.ts'
import { createToken, removeApiFiles, writeApiFiles } from '../storage/api-file.ts'
import type { Runtime } from './runtime.ts'

/** The node's HTTP API. Features register with it first, and it starts listening after they have started. */
export class Api {
  readonly hooks: ApiHost['hooks']
  readonly #runtime: Runtime
  readonly #token = createToken()
  readonly #host: ApiHost

  constructor(runtime: Runtime) {
    const { config, metrics, log } = runtime
    this.#runtime = runtime
    this.#host = new ApiHost({ routes: ROUTES, token: this.#token, config, metrics, log })
    this.hooks = this.#host.hooks
  }

  /** @returns the URL at which the API listens */
  async start(): Promise<string> {
    const { paths, life, features } = this.#runtime
    const handlers = [...features.running.flatMap(({ handlers = [] }) => handlers), describeOwnApi]
    const api = await life.start('api', () => this.#host.serve(handlers))
    await life.hold(
      'api file',
      () => writeApiFiles(paths, { url: api.url, token: this.#token }),
      () => removeApiFiles(paths),
    )
    return api.url
  }
}
