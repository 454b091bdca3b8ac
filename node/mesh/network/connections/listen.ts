import type { Libp2p } from '@libp2p/interface'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'

/** Starts libp2p. @throws {CodedError} E_PORT_TAKEN, E_LISTEN */
export async function startListening(libp2p: Pick<Libp2p, 'start'>, listen: readonly string[]): Promise<void> {
  try {
    await libp2p.start()
  } catch (cause) {
    const taken = messageOf(cause).includes('EADDRINUSE')
    throw new CodedError(
      taken ? 'E_PORT_TAKEN' : 'E_LISTEN',
      `cannot listen on ${listen.join(', ')}${taken ? ': a port is in use by another program' : ''}`,
      {
        hint: 'change network.listen; port 0 takes a free one',
        details: taken ? { kind: 'taken-address', subject: 'network.listen', values: [...listen] } : undefined,
        cause,
      },
    )
  }
}
