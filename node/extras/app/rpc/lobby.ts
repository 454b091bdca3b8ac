import { CodedError } from '../../../../protocols/shared/errors.ts'
import { TOKEN_TIMEOUT_MS } from './limits.ts'
import type { Link } from './link.ts'

const MAX_WAITING = 1024
const MAX_BYTES_BEFORE_TOKEN = 16_384

/** Bounds the number, the time and the bytes of connections that have not shown a token. */
export class Lobby {
  readonly #waiting = new Map<Link, () => void>()

  /** The link's framing must already listen to the socket, so that it sees each chunk first. */
  enter(link: Link): void {
    const { socket } = link
    if (this.#waiting.has(link) || socket.destroyed) return
    if (this.#waiting.size >= MAX_WAITING) {
      const [oldest] = this.#waiting.keys()
      this.leave(oldest!)
      oldest!.socket.destroy()
    }
    let bytes = 0
    const refuse = (message: string): void => link.close(new CodedError('E_UNAUTHORIZED', message))
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length
      // While a token is being checked, the link is held, and calls may follow the token in the same chunk.
      if (bytes <= MAX_BYTES_BEFORE_TOKEN || link.isHeld) return
      refuse(`more than ${MAX_BYTES_BEFORE_TOKEN} bytes arrived before a valid token`)
      link.hold(true)
    }
    const onClose = (): void => this.leave(link)
    const timer = setTimeout(refuse, TOKEN_TIMEOUT_MS, `no valid token arrived within ${TOKEN_TIMEOUT_MS / 1000} s`)
    socket.on('data', onData).on('close', onClose)
    this.#waiting.set(link, () => {
      clearTimeout(timer)
      socket.off('data', onData).off('close', onClose)
    })
  }

  leave(link: Link): void {
    this.#waiting.get(link)?.()
    this.#waiting.delete(link)
  }
}
