import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import { Lost, WINDOW, type Connection, type Inbox, type Item } from './connection.ts'
import type { Session } from './session.ts'
import { collect, streamOf, unpack, type AnswerKind } from './stream.ts'
import type { CallOptions, Dial, MethodInfo, Stream } from './types.ts'

/** A call is given up when this many attempts in a row have brought nothing. */
const MAX_ATTEMPTS = 8
const RETRY_PAUSE_MS = 100
/** The node is stopping, or has dropped a watcher that fell behind. Neither is the call's fault. */
const INTERRUPTIONS = ['E_STOPPING', 'E_KV_SLOW']
/** The positions in these streams are those of one node, so they cannot resume at another. */
const OF_ONE_NODE = ['events', 'journal']

/** One call of a program. It may span several connections. */
export class Call {
  readonly #session: Session
  readonly #method: MethodInfo
  readonly #stop = new AbortController()
  readonly #signal: AbortSignal
  #params: object
  #answer: AnswerKind = 'document'
  /** A read can be repeated until it has delivered something, and afterwards if the node has said where to resume. */
  #isRepeatable: boolean
  #attempts = 0
  /** The node that has sent a part of the answer. */
  #source: Dial | undefined
  #nodesWithoutQuorum = 0

  constructor(session: Session, method: MethodInfo, params: object, { signal }: CallOptions) {
    this.#session = session
    this.#method = method
    this.#params = method.isUpload ? withEncodedBody(params) : params
    this.#isRepeatable = !method.isWrite
    this.#signal = signal === undefined ? this.#stop.signal : anySignal([signal, this.#stop.signal])
  }

  /** Sends the call at once, whether or not the program reads the answer. */
  start(): Promise<unknown> | Stream<unknown, unknown> {
    const values = this.#values()
    const kindOf = (): AnswerKind => this.#answer
    return this.#method.kind === 'document' ? collect(values, kindOf) : streamOf(values, kindOf, this.#stop)
  }

  async *#values(): AsyncGenerator<unknown, void> {
    const signal = this.#signal
    for (;;) {
      const connection = await unlessAborted(this.#session.connection(), signal)
      signal.throwIfAborted()
      // Nothing has been sent yet, so even a write may wait for the next connection.
      if (!connection.isUsable) continue
      this.#checkSource(connection)
      const inbox = connection.start(this.#method.name, this.#params)
      inbox.mayBeCut = () => this.#isRepeatable || !this.#method.isWrite
      const onAbort = (): void => {
        connection.cancel(inbox)
        inbox.push({ error: signal.reason })
      }
      signal.addEventListener('abort', onAbort)
      try {
        return yield* this.#read(connection, inbox)
      } catch (error) {
        if (this.#isForNextNode(error)) connection.leave()
        else this.#checkRepeatable(error)
      } finally {
        signal.removeEventListener('abort', onAbort)
        connection.cancel(inbox)
      }
      await sleep(RETRY_PAUSE_MS * this.#attempts, signal)
    }
  }

  async *#read(connection: Connection, inbox: Inbox): AsyncGenerator<unknown, void> {
    for (let count = 1; ; count++) {
      const step = await inbox.next()
      this.#signal.throwIfAborted()
      if ('result' in step) return this.#answer === 'document' ? yield step.result : undefined
      this.#source = connection.dial
      if (count % (WINDOW / 2) === 0) connection.notify('rpc.ack', { id: inbox.id, items: WINDOW / 2 })
      yield* this.#unpack(step.item)
    }
  }

  #unpack(item: Item): unknown[] {
    const [{ rows, resume }, values] = [item, unpack(item)]
    this.#answer = rows === undefined ? 'bytes' : 'rows'
    if (values.length > 0 || resume !== undefined) this.#attempts = 0
    if (values.length > 0) this.#isRepeatable = false
    if (resume !== undefined) [this.#params, this.#isRepeatable] = [{ ...this.#params, ...resume }, true]
    return values
  }

  #checkSource({ dial }: Connection): void {
    const { name } = this.#method
    if (this.#source === undefined || this.#source === dial || !OF_ONE_NODE.includes(name)) return
    throw new CodedError('E_NODE_UNREACHABLE', `the node that streamed ${name} was lost`, {
      hint: `each node has its own ${name}; call the method again to read from the node that the client uses now`,
    })
  }

  /** A node without a quorum has changed nothing, so even a write may be sent to the next node. */
  #isForNextNode(error: unknown): boolean {
    if (codeOf(error) !== 'E_NO_QUORUM' || (this.#source !== undefined && !this.#isRepeatable)) return false
    return ++this.#nodesWithoutQuorum < this.#session.nodes
  }

  #checkRepeatable(error: unknown): void {
    const { name, isWrite } = this.#method
    const isCut = error instanceof Lost || INTERRUPTIONS.includes(codeOf(error))
    if (isCut && isWrite && !this.#isRepeatable)
      throw new CodedError('E_OUTCOME_UNKNOWN', `the connection ended during ${name}, which may have taken effect`, {
        hint: 'read the current state before you repeat the call',
        cause: error,
      })
    this.#session.closed.throwIfAborted()
    if (!isCut || !this.#isRepeatable || ++this.#attempts >= MAX_ATTEMPTS) throw error
  }
}

export function withEncodedBody(params: object): object {
  const { body } = params as { body?: unknown }
  const bytes = typeof body === 'string' ? new TextEncoder().encode(body) : body
  if (!(bytes instanceof Uint8Array)) return params
  let binary = ''
  for (let at = 0; at < bytes.length; at += 8192) binary += String.fromCharCode(...bytes.subarray(at, at + 8192))
  return { ...params, body: btoa(binary) }
}
