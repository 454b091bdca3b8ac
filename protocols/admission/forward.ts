import type { MessageStream } from '@libp2p/interface'
import { unlessAborted } from '../shared/unless-aborted.ts'
import { MAX_BYTES_FROM_JOINER, MAX_BYTES_TO_JOINER } from './constants.ts'
import type { MessageChannel } from './message-channel.ts'
import { refuse } from './refusals.ts'
import type { AdmissionHost, ForwardRequest } from './types.ts'

/** Ends the handshake of a joiner whose bytes were forwarded. The joiner never becomes a peer of the relay. */
export class JoinerForwarded extends Error {
  override name = 'JoinerForwarded'
}

/** The joiner's half. Afterwards the connection leads to the member that the request names. */
export async function askToForward(line: MessageChannel, forward: ForwardRequest): Promise<void> {
  await line.send({ forward })
  if (!('accepted' in (await line.receive()))) throw refuse('E_ADMISSION_MALFORMED', 'no answer to the pass')
}

/** The relay's half. It copies bytes that it cannot read, until both ends have closed or a limit is reached. */
export async function forwardJoiner(
  line: MessageChannel,
  host: AdmissionHost,
  request: ForwardRequest,
): Promise<never> {
  if (host.forward === undefined) throw refuse('E_PASS_NO_ROUTE')
  const { signal } = line
  const member = await host.forward(request, signal)
  const forwarded = new JoinerForwarded('the joiner was forwarded')
  try {
    await line.send({ accepted: true })
    const joiner = line.release()
    const both = [
      copy(joiner, member, MAX_BYTES_FROM_JOINER, signal),
      copy(member, joiner, MAX_BYTES_TO_JOINER, signal),
    ]
    await unlessAborted(Promise.all(both), signal).catch(() => joiner.abort(forwarded))
  } finally {
    member.abort(forwarded)
  }
  throw forwarded
}

async function copy(from: MessageStream, to: MessageStream, maxBytes: number, signal: AbortSignal): Promise<void> {
  let bytes = 0
  for await (const chunk of from) {
    bytes += chunk.byteLength
    if (bytes > maxBytes) throw new RangeError(`more than ${maxBytes} bytes`)
    to.send(chunk)
  }
  await to.close({ signal })
}
