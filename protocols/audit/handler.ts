import type { Libp2p, Logger, PeerId, Stream } from '@libp2p/interface'
import { CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { refusalOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { refuse } from '../shared/refuse.ts'
import { createHandler, type Handler } from '../shared/serve.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { WorkCount } from '../shared/work-count.ts'
import { answerCodec, requestCodec, type AuditAnswer, type AuditRequest, type Results } from './codec.ts'
import * as limits from './constants.ts'
import { prove, type AuditSource } from './prove.ts'
import { ReadBudget } from './read-budget.ts'

/** The errors for which the peer is penalised. */
const FAULT = /^E_(FRAME_.*|AUDIT_PROTOCOL)$/

export interface AuditHandlerInit {
  libp2p: Pick<Libp2p, 'handle' | 'unhandle' | 'peerId'>
  source: AuditSource
  /** Verdicts of this node alone, after a cursor; at most MAX_ROWS. */
  results(after: number): Results
  isOfCell(peer: PeerId): boolean
  /** A request was refused: E_AUDIT_*, E_FRAME_*, or what reading failed with. */
  refused(peer: PeerId, code: string): void
  judge(peer: PeerId, verdict: Verdict): void
  log: Logger
  /** Milliseconds; for the budget. */
  now?: () => number
}

/** Answers challenges of members of the cell, within limits that none of them can pass (spec.md, "Limits"). */
export function createAuditHandler(init: AuditHandlerInit): Handler {
  const count = new WorkCount(limits.MAX_ANSWERS_PER_PEER, limits.MAX_ANSWERS)
  const budget = new ReadBudget(init.now ?? (() => performance.now()))

  async function answer(request: AuditRequest, peer: PeerId, signal: AbortSignal): Promise<AuditAnswer> {
    const asker = peer.toString()
    if (!budget.has(asker)) throw new CodedError('E_AUDIT_BUDGET', 'your read limit has been reached for this minute')
    if (request.type === 'challenge') {
      const { source, libp2p } = init
      return prove(request, { source, budget, self: libp2p.peerId.toString() }, { peer: asker, signal })
    }
    budget.spend(asker, limits.MAX_ANSWER_BYTES)
    return { type: 'results', ...init.results(request.after) }
  }

  async function fail(stream: Stream, peer: PeerId, error: unknown): Promise<void> {
    const code = codeOf(error)
    init.log('an audit by %p was not answered - %s %s', peer, code, messageOf(error))
    const isFault = FAULT.test(code)
    if (isFault) init.judge(peer, reject(code))
    // If the peer has left, this does not count as a refusal.
    if (isFault || stream.status === 'open') init.refused(peer, code)
    if (stream.status !== 'open') return
    await refuse(stream, answerCodec.encode(refusalOf(error))).catch(() =>
      stream.abort(new CodedError('E_STREAM_CLOSED', code)),
    )
  }

  return createHandler(init.libp2p, limits.AUDIT_PROTOCOL, {
    maxStreams: limits.MAX_STREAMS,
    timeoutMs: limits.ANSWER_TIMEOUT_MS,
    async respond(stream, peer, signal) {
      if (!init.isOfCell(peer)) throw new CodedError('E_AUDIT_STRANGER', 'only members of the cell are answered')
      const deadline = { timeoutMs: limits.REQUEST_TIMEOUT_MS, faultCode: 'E_AUDIT_PROTOCOL', signal }
      const given = await count.run(peer.toString(), async () =>
        answer(await readRequest(stream, requestCodec, deadline), peer, signal),
      )
      if (given === undefined)
        throw new CodedError('E_AUDIT_BUSY', 'too many concurrent requests, from this peer or in total')
      await writeFrame(stream, answerCodec.encode(given.result), signal)
    },
    fail,
  })
}
