import type { Connection, Libp2p, Logger, PeerId, Stream } from '@libp2p/interface'
import { closing } from '../shared/closing.ts'
import { CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { refusalOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { refuse } from '../shared/refuse.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { WorkCount } from '../shared/work-count.ts'
import { answerCodec, requestCodec, type JournalAnswer, type JournalRequest } from './codec.ts'
import * as limits from './constants.ts'

/** The errors for which the peer is penalised. */
const FAULT = /^E_(FRAME_.*|JOURNAL_PROTOCOL)$/

export interface JournalHandlerInit {
  libp2p: Pick<Libp2p, 'handle' | 'unhandle'>
  /** @throws {CodedError} why it is refused */
  answer(request: JournalRequest, peer: PeerId): Promise<JournalAnswer>
  judge(peer: PeerId, verdict: Verdict): void
  log: Logger
}

export interface JournalHandler {
  start(): Promise<void>
  /** Ends the answers under way; idempotent. */
  stop(): Promise<void>
}

/** Answers one request on a stream, within limits that no peer can pass (spec.md, "Limits"). */
export function createJournalHandler(init: JournalHandlerInit): JournalHandler {
  const { libp2p, answer, judge, log } = init
  const count = new WorkCount(limits.MAX_ANSWERS_PER_PEER, limits.MAX_ANSWERS)
  let stopped = new AbortController()

  async function onStream(stream: Stream, { remotePeer }: Connection): Promise<void> {
    const signal = AbortSignal.any([closing(stream), AbortSignal.timeout(limits.ANSWER_TIMEOUT_MS), stopped.signal])
    const patience = { timeoutMs: limits.REQUEST_TIMEOUT_MS, faultCode: 'E_JOURNAL_PROTOCOL', signal }
    try {
      const answered = await count.run(remotePeer.toString(), async () =>
        answer(await readRequest(stream, requestCodec, patience), remotePeer),
      )
      if (answered === undefined)
        throw new CodedError('E_JOURNAL_BUSY', 'too many requests of yours, or of all, at once')
      await writeFrame(stream, answerCodec.encode(answered.result), signal)
      await stream.close({ signal })
    } catch (error) {
      const code = codeOf(error)
      log('a question about the journal by %p was not answered - %s %s', remotePeer, code, messageOf(error))
      if (FAULT.test(code)) judge(remotePeer, reject(code))
      if (stream.status !== 'open') return
      await refuse(stream, answerCodec.encode(refusalOf(error))).catch(() => stream.abort(new Error(code)))
    }
  }

  return {
    async start() {
      stopped = new AbortController()
      const options = { maxInboundStreams: limits.MAX_STREAMS, maxOutboundStreams: limits.MAX_STREAMS }
      await libp2p.handle(limits.JOURNAL_PROTOCOL, onStream, { ...options, runOnLimitedConnection: true })
    },
    async stop() {
      stopped.abort(new CodedError('E_STOPPING', 'the node is stopping'))
      await libp2p.unhandle(limits.JOURNAL_PROTOCOL)
    },
  }
}
