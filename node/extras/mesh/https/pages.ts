import type { IncomingMessage, ServerResponse } from 'node:http'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { allFeatures } from '../../../base/host/catalog.ts'
import { kindOf } from '../../../base/host/errors.ts'
import type { PublicHandler } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { Reply, send } from '../../../base/http/reply.ts'

/** Nothing runs on this origin unless its handler says so in a policy of its own. */
const HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'; sandbox",
  'cross-origin-resource-policy': 'same-origin',
  'origin-agent-cluster': '?1',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
}

export function textReply(status: number, text: string, headers: Record<string, string> = {}): Reply {
  return new Reply(status, { ...HEADERS, 'content-type': 'text/plain; charset=utf-8', ...headers }, `${text}\n`)
}

const NOT_FOUND = textReply(404, 'There is nothing at this address.')

/** Answers the requests for the node's own origin with the `publicPaths` of the features. */
export class Pages {
  readonly #node: NodeContext
  readonly #mounts: { prefix: string; load(): Promise<PublicHandler> }[]

  constructor(node: NodeContext) {
    this.#node = node
    this.#mounts = allFeatures()
      .filter(({ roles }) => roles?.includes(node.membership.self.role) ?? true)
      .flatMap(({ publicPaths = {} }) => Object.entries(publicPaths))
      .map(([prefix, create]) => {
        let handler: Promise<PublicHandler> | undefined
        return { prefix, load: () => (handler ??= node.started.then(() => create(node))) }
      })
      .sort((a, b) => b.prefix.length - a.prefix.length)
  }

  /** It never rejects. */
  async handle(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const gone = new AbortController()
    outgoing.once('close', () => gone.abort(new CodedError('E_ABORTED', 'the client has gone')))
    try {
      await send(await this.#answer(incoming, gone.signal), outgoing)
    } catch (error) {
      if (outgoing.headersSent || gone.signal.aborted) outgoing.destroy()
      else await send(this.#refusal(error), outgoing)
    }
  }

  async #answer({ method = '', url = '', headers }: IncomingMessage, signal: AbortSignal): Promise<Reply> {
    if (method !== 'GET' && method !== 'HEAD')
      return textReply(405, 'This address can only be read.', { allow: 'GET, HEAD' })
    const [, path = '', search = ''] = /^([^?]*)(.*)$/s.exec(url)!
    const mount = this.#mounts.find(({ prefix }) => path.startsWith(prefix))
    if (mount === undefined) return NOT_FOUND
    const header = (name: string): string | undefined => headers[name]?.toString()
    const answer = await (await mount.load())({ method, path, query: new URLSearchParams(search), header, signal })
    return new Reply(answer.status, { ...HEADERS, ...answer.headers }, answer.body)
  }

  /** Visitors are strangers, so they do not see what an unexpected error says. */
  #refusal(error: unknown): Reply {
    const { status } = kindOf(error)
    if (error instanceof CodedError && error.code === 'E_NO_ROUTE') return NOT_FOUND
    if (error instanceof CodedError && status !== 500)
      return textReply(status, [error.message, error.hint].filter(Boolean).join('\n'))
    this.#node.log.forComponent('kairos:https').error('a public request could not be answered', { error })
    return textReply(500, 'The node could not answer. Its log says why.')
  }
}
