import type { Connection } from '@libp2p/interface'
import { callPeer, type Protocol } from '../shared/call.ts'
import type { Codec } from '../shared/codec.ts'
import { descriptionCodec, OFFERS, STUN, stunAnswerCodec, type Description } from './codec.ts'

async function call<Request, Answer>(
  connection: Connection,
  [protocol, answers]: [Protocol<Request>, Codec<Answer>],
  request: Request,
  signal: AbortSignal,
): Promise<Answer> {
  const open = (within: AbortSignal) => connection.newStream(protocol.id, { signal: within })
  return answers.decode(await callPeer(open, protocol, request, { signal, maxBytes: answers.maxBytes }))
}

/** @throws {CodedError} E_WEBRTC_REFUSED, and as `callPeer` */
export function sendOffer(relayed: Connection, offer: Description, signal: AbortSignal): Promise<Description> {
  return call(relayed, [OFFERS, descriptionCodec], offer, signal)
}

/** Asks a member to answer STUN for the next seconds. @returns its UDP port */
export async function askForStun(connection: Connection, signal: AbortSignal): Promise<number> {
  return (await call(connection, [STUN, stunAnswerCodec], { type: 'stun' } as const, signal)).port
}
