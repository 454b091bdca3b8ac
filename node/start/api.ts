import type { NodeContext } from '../host/node-context.ts'
import type { ApiCall } from '../http/app.ts'
import type { Admit } from '../http/guard.ts'
import { createApi } from '../http/server.ts'
import { describeOwnApi, ROUTES } from '../routes.ts'
import { createToken, removeApiFiles, writeApiFiles } from '../storage/api-file.ts'
import type { Runtime } from './runtime.ts'

/** The node's HTTP API. Features register with it first, and it starts listening after they have started. */
export class Api {
  readonly #runtime: Runtime
  readonly #callListeners: ((call: ApiCall) => void)[] = []
  readonly #authenticators: Admit[] = []
  readonly hooks: Pick<NodeContext, 'onCall' | 'admit'> = {
    onCall: (listener) => void this.#callListeners.push(listener),
    admit: (authenticator) => void this.#authenticators.push(authenticator),
  }

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  /** @returns the URL at which the API listens */
  async start(): Promise<string> {
    const { config, metrics, log, paths, life, features } = this.#runtime
    const token = createToken()
    const onCall = (call: ApiCall): void => this.#callListeners.forEach((listener) => listener(call))
    const handlers = [...features.running.flatMap(({ handlers = [] }) => handlers), describeOwnApi]
    const api = await life.start('api', () =>
      createApi({ routes: ROUTES, handlers, config, token, admit: this.#authenticators, metrics, log, onCall }),
    )
    await life.hold(
      'api file',
      () => writeApiFiles(paths, { url: api.url, token }),
      () => removeApiFiles(paths),
    )
    return api.url
  }
}
