import type { Socket } from 'node:net'
import type { CodedError } from '../../../../protocols/shared/errors.ts'
import { MAX_UNSENT_BYTES } from './limits.ts'

/** How long a client may take to read the reason why its connection is closed. */
const LINGER_MS = 1000

/** How messages are framed on a socket. */
export interface Framing {
  write(text: string): void
  pause(): void
  resume(): void
  close(reason: CodedError | undefined): void
}

/** What a framing delivers its messages to. */
export interface Receiver {
  receive(text: string): void
  /** Answers what is open, and then closes the connection. Endless streams fail with the reason. */
  finish(reason: CodedError): void
}

/** One connection that carries messages. It stops reading while its client does not read. */
export class Link {
  readonly socket: Socket
  isClosed = false
  /** Whether the receiver has asked for a pause. */
  isHeld = false
  readonly #framing: Framing
  #isCorked = false
  #isPaused = false
  #drained: Promise<void> | undefined

  constructor(socket: Socket, framing: Framing) {
    this.socket = socket
    this.#framing = framing
  }

  get isCongested(): boolean {
    return this.socket.writableLength >= MAX_UNSENT_BYTES && !this.socket.destroyed
  }

  /** All messages of one tick leave in one system call. */
  send(text: string): void {
    if (this.isClosed || !this.socket.writable) return
    if (!this.#isCorked) {
      this.#isCorked = true
      this.socket.cork()
      process.nextTick(() => {
        this.#isCorked = false
        this.socket.uncork()
      })
    }
    this.#framing.write(text)
    if (this.isCongested) void this.drained()
  }

  /** Resolves when everything is sent or the connection has closed. Call it only while the link is congested. */
  drained(): Promise<void> {
    this.#drained ??= new Promise((resolve) => {
      const done = (): void => {
        this.socket.off('drain', done).off('close', done)
        this.#drained = undefined
        this.#adjustInput()
        resolve()
      }
      this.socket.on('drain', done).on('close', done)
    })
    this.#adjustInput()
    return this.#drained
  }

  hold(isHeld: boolean): void {
    this.isHeld = isHeld
    this.#adjustInput()
  }

  /** @param reason - without one, the client may take its time to read the last answers */
  close(reason?: CodedError): void {
    if (this.isClosed) return
    this.isClosed = true
    this.#framing.close(reason)
    if (reason !== undefined) setTimeout(() => this.socket.destroy(), LINGER_MS).unref()
  }

  #adjustInput(): void {
    const shouldPause = this.isHeld || this.#drained !== undefined
    if (shouldPause === this.#isPaused) return
    this.#isPaused = shouldPause
    if (shouldPause) this.#framing.pause()
    else this.#framing.resume()
  }
}
