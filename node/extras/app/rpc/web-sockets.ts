import type { Socket } from 'node:net'
import { WebSocketServer, type WebSocket } from 'ws'
import type { CodedError } from '../../../../protocols/shared/errors.ts'
import { Upgrade } from '../../../base/http/serve.ts'
import { MAX_MESSAGE_BYTES } from './limits.ts'
import { Link, type Framing, type Receiver } from './link.ts'

export const GRAPHQL_PROTOCOL = 'graphql-transport-ws'
const CLOSE_CODES: Readonly<Record<string, number>> = { E_STOPPING: 1001, E_UNAUTHORIZED: 4401 }
const POLICY_VIOLATION = 1008
/** RFC 6455 allows 123 bytes. */
const MAX_REASON_LENGTH = 120

export type OpenWebSocket = (link: Link, webSocket: WebSocket) => Receiver

/** Accepts WebSockets, and finds those whose client has vanished. */
export class WebSockets {
  readonly #server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    maxPayload: MAX_MESSAGE_BYTES,
    handleProtocols: (offered) => offered.has(GRAPHQL_PROTOCOL) && GRAPHQL_PROTOCOL,
  })
  /** `bytesRead` is the count at the last ping. */
  readonly #open = new Map<WebSocket, { link: Link; bytesRead: number }>()

  upgrade(open: OpenWebSocket): Upgrade {
    const accept: Upgrade['accept'] = (request, socket, head) =>
      this.#server.handleUpgrade(request, socket, head, (webSocket) => this.#serve(webSocket, socket, open))
    return new Upgrade(accept, { isDetached: true })
  }

  /** Closes the connections that have sent nothing since the last ping, and pings the others, which also keeps proxies open. */
  ping(): void {
    for (const [webSocket, state] of this.#open) {
      const { socket, isHeld, isCongested } = state.link
      const isWaitingForUs = isHeld && !isCongested
      if (socket.bytesRead === state.bytesRead && !isWaitingForUs) webSocket.terminate()
      else webSocket.ping()
      state.bytesRead = socket.bytesRead
    }
  }

  #serve(webSocket: WebSocket, socket: Socket, open: OpenWebSocket): void {
    const link = new Link(socket, new WebSocketFraming(webSocket))
    const receiver = open(link, webSocket)
    this.#open.set(webSocket, { link, bytesRead: -1 })
    webSocket.on('message', (data) => link.isClosed || receiver.receive(data.toString()))
    // A client that pings without reading must not make the node buffer pongs.
    webSocket.on('ping', (data) => link.isCongested || webSocket.pong(data))
    webSocket.on('close', () => this.#open.delete(webSocket))
    // `ws` closes the connection after a protocol error.
    webSocket.on('error', ignore)
  }
}

function ignore(): void {}

export function closeReason(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, '?').slice(0, MAX_REASON_LENGTH)
}

class WebSocketFraming implements Framing {
  readonly #webSocket: WebSocket

  constructor(webSocket: WebSocket) {
    this.#webSocket = webSocket
  }

  write(text: string): void {
    this.#webSocket.send(text)
  }

  pause(): void {
    this.#webSocket.pause()
  }

  resume(): void {
    this.#webSocket.resume()
  }

  close(reason: CodedError | undefined): void {
    if (reason === undefined) return this.#webSocket.close(1000)
    this.#webSocket.close(
      CLOSE_CODES[reason.code] ?? POLICY_VIOLATION,
      closeReason(`${reason.code}: ${reason.message}`),
    )
  }
}
