import { decodeAnswer, decodeBody, encodeBody, keyOf } from '../../../node/mesh/calls/bodies.ts'
import { CALLS_PROTOCOL, receiveCall } from '../../../protocols/calls/index.ts'
import { serve } from '../../../protocols/shared/serve.ts'

/** Lets a bare libp2p node answer routes with documents, for any caller. */
export function answerRoutes(libp2p, answers: [route: any, answer: (params: any) => unknown][]): Promise<void> {
  const respond = (stream, _peer, signal) =>
    receiveCall(stream, signal, async ({ head, readBody, send }) => {
      const [route, answer] = answers.find(([one]) => keyOf(one) === head.route)!
      await send(encodeBody(route, await answer(decodeBody(route, await readBody(Infinity)))))
    })
  return serve(libp2p, CALLS_PROTOCOL, { maxStreams: 256, respond })
}

/** What `callNode` needs of a bare libp2p node that is connected already. */
export const networkOf = (libp2p) => ({ libp2p, status: () => undefined }) as never

/** Calls the handlers of routes with rows directly. @param onRow - gets each row as it would be sent */
export const askHandlers = (handlers, onRow = (_bytes: Uint8Array) => {}) =>
  async function* (route, params) {
    for await (const row of await handlers.find((one) => one.route === route).answer({ params, caller: {} })) {
      const bytes = encodeBody(route, row)
      onRow(bytes)
      yield decodeAnswer(route, bytes)
    }
  }
