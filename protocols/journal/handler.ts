import type { Libp2p, Logger, PeerId } from '@libp2p/interface'
import { CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { refusalOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { refuse } from '../shared/refuse.ts'
import { createHandler, type Handler } from '../shared/serve.ts'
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

/** Answers one request on a stream, within limits that no peer can pass (spec.md, "Limits"). */
export function createJournalHandler(init: JournalHandlerInit): Handler {
  const { libp2p, answer, judge, log } = init
  const count = new WorkCount(limits.MAX_ANSWERS_PER_PEER, limits.MAX_ANSWERS)
  return createHandler(libp2p, limits.JOURNAL_PROTOCOL, {
    maxStreams: limits.MAX_STREAMS,
    timeoutMs: limits.ANSWER_TIMEOUT_MS,
    async respond(stream, peer, signal) {
      const deadline = { timeoutMs: limits.REQUEST_TIMEOUT_MS, faultCode: 'E_JOURNAL_PROTOCOL', signal }
      const answered = await count.run(peer.toString(), async () =>
        answer(await readRequest(stream, requestCodec, deadline), peer),
      )
      if (answered === undefined)
        throw new CodedError('E_JOURNAL_BUSY', 'too many requests of yours, or of all, at once')
      await writeFrame(stream, answerCodec.encode(answered.result), signal)
    },
    async fail(stream, peer, error) {
      const code = codeOf(error)
      log('a question about the journal by %p was not answered - %s %s', peer, code, messageOf(error))
      if (FAULT.test(code)) judge(peer, reject(code))
      if (stream.status !== 'open') return
      await refuse(stream, answerCodec.encode(refusalOf(error))).catch(() => stream.abort(new Error(code)))
    },
  })
}
