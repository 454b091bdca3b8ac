import { createSocket, type Socket, type SocketOptions } from 'node:dgram'
import { once } from 'node:events'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { TimeDatagrams } from '../../../protocols/time/datagrams.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { LISTEN, type TimeConfig } from './config.ts'
import type { MeshClock } from './mesh/mesh-clock.ts'
import { serveSntp } from './sntp.ts'

/** Opens the UDP ports that are configured. @param sockets - receives each socket, for the caller to close */
export async function listen(
  node: EarlyContext,
  config: TimeConfig,
  clock: MeshClock,
  sockets: Socket[],
): Promise<void> {
  if (config.udp.listen !== undefined)
    clock.sources.datagrams = new TimeDatagrams(await bind('time.udp.listen', config.udp.listen, sockets))
  if (config.sntp.listen !== undefined) {
    const requests = node.metrics.counter('kairos_time_sntp_requests_total', 'SNTP requests, by outcome', ['outcome'])
    const socket = await bind('time.sntp.listen', config.sntp.listen, sockets)
    serveSntp(
      socket,
      () => clock.read(),
      (outcome) => requests.inc({ outcome }),
    )
  }
}

async function bind(key: string, address: string, sockets: Socket[]): Promise<Socket> {
  const [, v4, v6, port] = LISTEN.exec(address)!
  // All addresses are numeric. The default lookup would postpone each packet after its time stamp was taken.
  const lookup = (host: string, _options: unknown, found: (error: null, host: string, family: number) => void): void =>
    v4 === undefined ? found(null, host.includes(':') ? host : `::ffff:${host}`, 6) : found(null, host, 4)
  const socket = createSocket({
    type: v4 === undefined ? 'udp6' : 'udp4',
    lookup: lookup as NonNullable<SocketOptions['lookup']>,
  })
  sockets.push(socket)
  try {
    const listening = once(socket, 'listening')
    socket.bind(Number(port), v4 ?? v6)
    await listening
  } catch (cause) {
    throw new CodedError('E_LISTEN', `cannot listen on the UDP address ${address} (${codeOf(cause)})`, {
      hint: `change ${key}, or stop the program that has the port; ports below 1024 need CAP_NET_BIND_SERVICE`,
      cause,
    })
  }
  // A packet that cannot be sent counts as lost.
  return socket.on('error', () => undefined)
}
