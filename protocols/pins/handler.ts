import type { Libp2p, Logger, PeerId } from '@libp2p/interface'
import { CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { failureOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { createHandler, type Handler } from '../shared/serve.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { WorkCount } from '../shared/work-count.ts'
import { pinsAnswerCodec, pinsRequestCodec, type PinOp, type PinsAnswer, type PinsRequest } from './codec.ts'
import {
  ANSWER_TIMEOUT_MS,
  MAX_PINS_STREAMS,
  MAX_REQUESTS,
  MAX_REQUESTS_PER_PEER,
  PINS_PROTOCOL,
  REQUEST_TIMEOUT_MS,
} from './constants.ts'

/** The errors for which the peer is penalised. Any other error is local, or nobody's fault. */
const FAULT = /^E_(FRAME_.*|PINS_PROTOCOL)$/

export interface PinsHandlerInit {
  libp2p: Libp2p
  /** Whether the peer is a light or full member of this node's cell. */
  isLightClient(peer: PeerId): boolean
  /** Checks the arguments and gives a JSON document. */
  serve(op: PinOp, args: readonly unknown[], signal: AbortSignal, peer: PeerId): Promise<unknown>
  judge(peer: PeerId, verdict: Verdict): void
  log: Logger
}

/** Serves the pinset to light clients of the cell, within limits that none can pass (spec.md). */
export function createPinsHandler(init: PinsHandlerInit): Handler {
  const requests = new WorkCount(MAX_REQUESTS_PER_PEER, MAX_REQUESTS)
  async function answer(peer: PeerId, { op, args }: PinsRequest, signal: AbortSignal): Promise<PinsAnswer> {
    if (!init.isLightClient(peer)) throw new CodedError('E_PINS_STRANGER', 'this node belongs to another cell')
    const served = await requests.run(peer.toString(), () => init.serve(op, args, signal, peer))
    if (served === undefined) throw busy()
    return { type: 'done', document: served.result } as PinsAnswer
  }
  return createHandler(init.libp2p, PINS_PROTOCOL, {
    maxStreams: MAX_PINS_STREAMS,
    timeoutMs: ANSWER_TIMEOUT_MS,
    async respond(stream, peer, signal) {
      const deadline = { timeoutMs: REQUEST_TIMEOUT_MS, faultCode: 'E_PINS_PROTOCOL', signal }
      const request = await readRequest(stream, pinsRequestCodec, deadline)
      await writeFrame(stream, encoded(await answer(peer, request, signal).catch(failureOf)), signal)
    },
    onError(error, peer) {
      if (FAULT.test(codeOf(error))) init.judge(peer, reject(codeOf(error)))
      init.log('a request of %p ended - %s %s', peer, codeOf(error), messageOf(error))
    },
  })
}

function busy(): CodedError {
  return new CodedError('E_PINS_BUSY', 'too many requests at once', { hint: 'try again in a moment' })
}

function encoded(answer: PinsAnswer): Uint8Array {
  try {
    return pinsAnswerCodec.encode(answer)
  } catch (error) {
    return pinsAnswerCodec.encode(failureOf(error))
  }
}
