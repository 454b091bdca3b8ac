import type { Libp2p, PeerId } from '@libp2p/interface'
import { ask } from '../shared/ask.ts'
import { CodedError } from '../shared/errors.ts'
import { openStream } from '../shared/open-stream.ts'
import { answerCodec, requestCodec, type JournalAnswer, type JournalRequest } from './codec.ts'
import { ANSWER_TIMEOUT_MS, JOURNAL_PROTOCOL, MAX_ANSWER_BYTES } from './constants.ts'

/** The answer to each type of request. */
interface Answers {
  head: Extract<JournalAnswer, { type: 'head' }>
  entries: Extract<JournalAnswer, { type: 'entries' }>
  cosigned: Extract<JournalAnswer, { type: 'taken' }>
  known: Extract<JournalAnswer, { type: 'taken' }>
}

/**
 * Asks a peer about its journal.
 *
 * @throws {CodedError} E_PEER_UNREACHABLE, E_JOURNAL_PROTOCOL, E_TIMEOUT, E_ABORTED, E_FRAME_*, or the code with which the peer refuses
 */
export async function askJournal<T extends JournalRequest['type']>(
  libp2p: Libp2p,
  peer: PeerId,
  request: Extract<JournalRequest, { type: T }>,
  signal: AbortSignal,
): Promise<Answers[T]> {
  const options = {
    signal,
    maxFrameBytes: MAX_ANSWER_BYTES,
    timeoutMs: ANSWER_TIMEOUT_MS,
    brokenCode: 'E_JOURNAL_PROTOCOL',
  }
  const open = (until: AbortSignal) => openStream(libp2p, peer, JOURNAL_PROTOCOL, { signal: until })
  const wanted = request.type === 'head' || request.type === 'entries' ? request.type : 'taken'
  for await (const frame of ask(open, requestCodec.encode(request), options)) {
    const answer = answerCodec.decode(frame)
    if (answer.type === 'refused') throw new CodedError(answer.code, answer.message)
    if (answer.type === wanted) return answer as Answers[T]
    break
  }
  throw new CodedError('E_JOURNAL_PROTOCOL', 'the peer did not answer what it was asked')
}
