import type { Connection, Stream } from '@libp2p/interface'
import { ask } from '../shared/ask.ts'
import { CodedError } from '../shared/errors.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { answerCodec, requestCodec, type DialBackAnswer, type DialBackRequest } from './codec.ts'
import { MAX_REACH_BYTES, REACH_PROTOCOL, REACH_TIMEOUT_MS } from './constants.ts'

/**
 * Asks the member at the other end of this connection to dial back.
 *
 * @throws {CodedError} E_REACH_PROTOCOL, E_PEER_UNREACHABLE, E_TIMEOUT, E_ABORTED, E_FRAME_*
 */
export async function askDialBack(
  connection: Connection,
  request: DialBackRequest,
  signal: AbortSignal,
): Promise<DialBackAnswer> {
  const open = (within: AbortSignal): Promise<Stream> => connection.newStream(REACH_PROTOCOL, { signal: within })
  const limits = { maxFrameBytes: MAX_REACH_BYTES, timeoutMs: REACH_TIMEOUT_MS, brokenCode: 'E_REACH_PROTOCOL' }
  for await (const frame of ask(open, requestCodec.encode(request), { signal, ...limits }))
    return answerCodec.decode(frame)
  throw new CodedError('E_REACH_PROTOCOL', 'the peer sent no answer')
}

/** @throws {CodedError} E_REACH_PROTOCOL, E_STREAM_CLOSED, E_ABORTED, E_FRAME_* */
export async function answerDialBack(
  stream: Stream,
  decide: (request: DialBackRequest) => DialBackAnswer,
  signal: AbortSignal,
): Promise<void> {
  const options = { timeoutMs: REACH_TIMEOUT_MS, faultCode: 'E_REACH_PROTOCOL', signal }
  const request = await readRequest(stream, requestCodec, options)
  await writeFrame(stream, answerCodec.encode(decide(request)), signal)
  await stream.close({ signal })
}

/** The only bytes that a member sends on a connection that it dials back. */
export function dialBackLine(nonce: Uint8Array, port: number): string {
  return `/kairos/dial-back/${Buffer.from(nonce).toString('hex')}/${port}\n`
}

/** @returns the nonce in hexadecimal and the port, or undefined when the bytes are no dial-back */
export function readDialBackLine(bytes: Uint8Array): { nonce: string; port: number } | undefined {
  const text = Buffer.from(bytes.subarray(0, 64)).toString('latin1')
  const [, nonce, port] = /^\/kairos\/dial-back\/([0-9a-f]{32})\/(\d{1,5})\n/.exec(text) ?? []
  return nonce === undefined ? undefined : { nonce, port: Number(port) }
}
