import type { Libp2p } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Service } from '../../../base/host/service.ts'
import { ticker } from '../../../base/host/task.ts'
import { hostOf } from '../addresses/address-range.ts'
import type { NetworkInit } from '../types.ts'

const RETRY_MS = 2000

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

/** Returns the addresses that this machine does not have now, such as that of a VPN which is still starting. */
export async function findAbsent(listen: readonly string[]): Promise<string[]> {
  const absent: string[] = []
  for (const address of listen) {
    const host = hostOf(multiaddr(address))
    if (host !== undefined && !/^(0\.0\.0\.0|::|127\..*)$/.test(host) && !(await canBind(host))) absent.push(address)
  }
  return absent
}

/** The list of interfaces would not do, because it has an IPv6 address before that address can be used. */
function canBind(host: string): Promise<boolean> {
  // The node in a browser loads this file too.
  const probe = process.getBuiltinModule('node:net').createServer()
  return new Promise((resolve) => {
    probe.once('error', (error) => resolve(codeOf(error) !== 'EADDRNOTAVAIL'))
    probe.listen({ host, port: 0 }, () => probe.close(() => resolve(true)))
  })
}

/** Listens on each of the addresses when the machine gets it. */
export function lateListener(libp2p: Libp2p, waiting: Set<string>, init: NetworkInit): Service {
  const task = ticker(init, 'listen on late addresses', RETRY_MS, async () => {
    const absent = await findAbsent([...waiting])
    for (const address of waiting) {
      if (absent.includes(address)) continue
      await libp2p.listen(multiaddr(address))
      waiting.delete(address)
    }
  })
  return {
    name: 'late-listener',
    async start() {
      if (waiting.size === 0) return
      const log = init.logger.forComponent('kairos:network')
      log.error('this machine does not have %s yet; the node will listen there when it does', [...waiting].join(', '))
      task.start()
    },
    stop: () => task.stop(),
  }
}
