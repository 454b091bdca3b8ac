import { once } from 'node:events'
import { WebSocket } from 'ws'

/** The node closes the oldest of more than 512 connections that have sent no request, so clients come in waves. */
const WAVE = 200

const requestText = (id: number, method: string, params: object) =>
  JSON.stringify({ jsonrpc: '2.0', id, method, params })

/** Opens a WebSocket for JSON-RPC, and shows the token. */
export async function openWebSocket(url: string, token: string): Promise<WebSocket> {
  const webSocket = new WebSocket(`${url}/api/v1/ws`)
  await once(webSocket, 'open')
  webSocket.send(requestText(0, 'rpc.authenticate', { token }))
  const [answer] = await once(webSocket, 'message')
  if (!String(answer).includes('"result"')) throw new Error(String(answer))
  return webSocket
}

/** Many WebSockets from one address and with one token, each subscribed to the same subject. */
export class WebSocketCrowd {
  readonly #webSockets: WebSocket[] = []

  get openCount(): number {
    return this.#webSockets.filter(({ readyState }) => readyState === WebSocket.OPEN).length
  }

  async subscribe(count: number, { url, token, subject }: Record<'url' | 'token' | 'subject', string>): Promise<void> {
    const one = async () => {
      const webSocket = await openWebSocket(url, token)
      this.#webSockets.push(webSocket.on('error', () => undefined))
      webSocket.send(requestText(1, 'topics.subscribe', { subject }))
      // The first item only says that the stream is open. The second one confirms the subscription.
      for (const answer of await next(webSocket, 2)) if (answer.method !== 'rpc.item') throw refusal(answer)
    }
    for (let left = count; left > 0; left -= WAVE) await Promise.all(Array.from({ length: Math.min(WAVE, left) }, one))
  }

  /** @returns the next JSON-RPC message of each connection after `cause` has begun */
  async hear(cause: () => Promise<unknown>): Promise<any[]> {
    const heard = Promise.all(this.#webSockets.map((webSocket) => next(webSocket, 1)))
    return (await Promise.all([heard, cause()]))[0].flat()
  }

  close(): void {
    for (const webSocket of this.#webSockets.splice(0)) webSocket.terminate()
  }
}

function refusal(answer: object): Error {
  return new Error(`the subscription was refused: ${JSON.stringify(answer)}`)
}

/** Collects so many messages, or fewer if one is an error. */
function next(webSocket: WebSocket, count: number): Promise<any[]> {
  const messages = []
  return new Promise((resolve, reject) => {
    const onClose = () => reject(new Error('the node closed a WebSocket'))
    if (webSocket.readyState !== WebSocket.OPEN) return onClose()
    webSocket.once('close', onClose).on('message', function onMessage(text) {
      if (messages.push(JSON.parse(String(text))) < count && messages.at(-1).error === undefined) return
      webSocket.off('close', onClose).off('message', onMessage)
      resolve(messages)
    })
  })
}
