import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { CodedError } from '../shared/errors.ts'
import { readFrames, sendFrame } from '../shared/frames.ts'
import { openStream } from '../shared/open-stream.ts'
import { answerCodec, questionCodec, type Answer, type Exchange, type Question, type SignedTime } from './codec.ts'
import { AFTER_CRASH_ID, MAX_FRAME_BYTES, TIME_PROTOCOL } from './constants.ts'

type AnswerOf<Type> = Extract<Answer, { type: Type }>

/** The asking end of a stream. It asks one question at a time. Each call throws once the stream has ended. */
export class TimeLink {
  readonly #stream: Stream
  readonly #frames: AsyncGenerator<Uint8Array>
  #id = 0
  #answeredAt = 0

  private constructor(stream: Stream) {
    this.#stream = stream
    this.#frames = readFrames(stream, { maxFrameBytes: MAX_FRAME_BYTES, maxQueuedBytes: MAX_FRAME_BYTES })
  }

  static async open(libp2p: Libp2p, peer: PeerId, signal: AbortSignal): Promise<TimeLink> {
    return new TimeLink(await openStream(libp2p, peer, TIME_PROTOCOL, { signal }))
  }

  get isOpen(): boolean {
    return this.#stream.status === 'open'
  }

  async ping(): Promise<Exchange> {
    const asked = performance.now()
    const { received, sent } = await this.#ask<'ping'>({ type: 'ping', id: ++this.#id })
    return { asked, received, sent, answered: this.#answeredAt }
  }

  state(isAfterCrash = false): Promise<AnswerOf<'state'>> {
    return this.#ask({ type: 'state', id: isAfterCrash ? AFTER_CRASH_ID : ++this.#id })
  }

  /** @returns null if the peer is not in step */
  async stamp(sha256: Uint8Array): Promise<SignedTime | null> {
    return (await this.#ask<'stamp'>({ type: 'stamp', id: ++this.#id, sha256 })).signed
  }

  /** A question that is waiting for its answer fails. */
  close(): void {
    if (this.isOpen)
      this.#stream.abort(new CodedError('E_STREAM_ABANDONED', 'the requesting peer has closed the stream'))
  }

  async #ask<Type extends Answer['type']>(question: Question): Promise<AnswerOf<Type>> {
    sendFrame(this.#stream, questionCodec.encode(question))
    const frame = await this.#frames.next()
    this.#answeredAt = performance.now()
    if (frame.done === true) throw new CodedError('E_STREAM_CLOSED', 'the peer has closed the stream')
    const answer = answerCodec.decode(frame.value)
    if (answer.id !== question.id || answer.type !== question.type)
      throw new CodedError('E_FRAME_SCHEMA', 'the peer answered a question that was not asked')
    return answer as AnswerOf<Type>
  }
}
