import { TLSSocket } from 'node:tls'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { preview } from '../../../base/http/preview.ts'
import { Reply } from '../../../base/http/reply.ts'
import { noRoute } from '../../../base/http/router.ts'
import { json } from '../../../base/http/answer.ts'
import { bearerOf, type Admit, type Caller } from '../../../base/http/caller.ts'
import { isAccepted } from '../../../base/http/media-type.ts'
import { serve, type Call } from '../../../base/http/serve.ts'
import type { ContentOperations } from '../../../files/content/index.ts'
import { channels } from '../../ops/channels/index.ts'
import { pageFile } from './files.ts'
import * as route from './routes.ts'
import { Sessions, type Right } from './sessions.ts'

export function create({
  clock,
  membership,
  config,
  store,
  admit,
  operations,
  ifRunning,
}: NodeContext): RunningFeature {
  const sessions = new Sessions(store('page'), membership.self.peerId, clock)
  clock.onChange(() => sessions.endUnconfirmed())
  const isSecure = config.api.tls !== undefined
  admit(admitTo(sessions))
  return {
    start: () => sessions.start(),
    handlers: [
      serve(route.showPage, ({ header }) => {
        if (!isAccepted(header('accept'), 'text/html')) throw noRoute()
        return pageFile('index.html', header)
      }),
      serve(route.showPageFile, ({ params: { rest }, header }) => pageFile(rest, header)),
      serve(route.showPreview, (call) => previewContent(operations.content, call)),
      serve(route.makeCode, ({ params: { right, expiresInSeconds }, header, outgoing }) => {
        const until = clock.latest() + expiresInSeconds * 1000
        const origin = `${isSecure || outgoing?.socket instanceof TLSSocket ? 'https' : 'http'}://${header('host')}`
        return { url: `${origin}/#code=${sessions.code(right, until)}`, expires: new Date(until).toISOString() }
      }),
      serve(route.signIn, ({ caller, header }) => {
        const right = rightOf(caller)
        // Behind a proxy that terminates TLS, only the page's origin shows that TLS is used.
        const isOverTls = isSecure || header('origin')?.startsWith('https:') === true
        const { headers, body } = json({ right })
        return new Reply(200, { ...headers, 'set-cookie': sessions.cookieFor(right, isOverTls) }, body)
      }),
      serve(route.showSession, ({ caller }) => ({ right: rightOf(caller) })),
      serve(route.endSessions, async ({ outgoing }) => {
        await sessions.endAll(outgoing?.socket)
        await ifRunning(channels)?.dropOwnBrowsers()
        return { revoked: true }
      }),
    ],
  }
}

/** The file is read by its CID, because a name may meanwhile move to a file of another length. */
export async function previewContent(
  content: Pick<ContentOperations, 'cat' | 'stat'>,
  call: Call<{ path: string }>,
): Promise<Reply> {
  const { params, asker } = call
  const { cid, size } = await content.stat(params.path, asker, { shallow: true })
  return preview(call, { size, version: cid, read: (offset, length) => content.cat(cid, { offset, length }, asker) })
}

/** A code is good for signing in, and for nothing else. */
function admitTo(sessions: Sessions): Admit {
  return (request) => {
    const bearer = bearerOf(request.headers.authorization)
    if (bearer === undefined || request.url !== route.signIn.path) return sessions.admit(request)
    const right = sessions.redeem(bearer)
    return right && { name: 'page', right }
  }
}

function rightOf({ right }: Caller): Right {
  return right === 'admin' ? 'admin' : 'read'
}
