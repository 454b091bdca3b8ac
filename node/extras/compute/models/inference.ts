import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { Message } from './engines/engine.ts'
import { askOnce } from './messages.ts'
import { embedded, type Job, type ModelRow, type Origin, type PsDocument } from './schemas.ts'

/** Another member would refuse the request for the same reason. */
export const FINAL = /^E_(MODEL_INPUT|MODEL_CONTEXT)$/

export interface Answer {
  origin: Origin
  messages: AsyncIterable<Message>
}

/** The models of a cell, as full and light nodes offer them. */
export interface Inference {
  list(signal: AbortSignal): Promise<ModelRow[]>
  ps(signal: AbortSignal): Promise<PsDocument>
  /** Resolves when the first message has arrived. Until then, a member that fails is replaced by the next. */
  run(name: string, job: Job, signal: AbortSignal): Promise<Answer>
}

/** Makes one attempt after the other until one succeeds. @throws the error of the first, which was the best choice */
export async function failOver<T>(
  attempts: AsyncIterable<() => Promise<T>> | Iterable<() => Promise<T>>,
  signal: AbortSignal,
): Promise<T> {
  let first: unknown
  try {
    for await (const attempt of attempts)
      try {
        return await attempt()
      } catch (error) {
        signal.throwIfAborted()
        const isFinal = FINAL.test(codeOf(error))
        if (isFinal || first === undefined) first = error
        if (isFinal) break
      }
  } catch (error) {
    throw signal.aborted ? signal.reason : (first ?? error)
  }
  throw first ?? new CodedError('E_PEER_UNREACHABLE', 'no full node of the cell can be reached')
}

/** Waits for the first message. @returns all messages, including the first */
export async function begun(source: AsyncIterable<Message>): Promise<AsyncIterable<Message>> {
  const iterator = source[Symbol.asyncIterator]()
  const first = await iterator.next()
  if (first.done === true) throw new CodedError('E_ENGINE', 'the engine gave no answer')
  return (async function* () {
    try {
      for (let next: IteratorResult<Message> = first; next.done !== true; next = await iterator.next()) yield next.value
    } finally {
      await iterator.return?.()
    }
  })()
}

export async function embed(
  inference: Pick<Inference, 'run'>,
  name: string,
  texts: readonly string[],
  signal: AbortSignal,
) {
  const { origin, messages } = await inference.run(name, { type: 'embed', texts: [...texts] }, signal)
  const { vectors, tokens } = await askOnce(messages, embedded)
  const bytes = vectors.map((vector) => Uint8Array.from(Buffer.from(vector, 'base64')))
  if (bytes.length !== texts.length || bytes.some(({ length }) => length % 4 !== 0))
    throw new CodedError('E_ENGINE', `${origin.node} did not answer with one vector for each text`)
  return { origin, tokens, vectors: bytes.map(({ buffer }) => new Float32Array(buffer)) }
}
