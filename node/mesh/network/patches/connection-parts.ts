// A connection offers no ping of its muxer, does not tell whether it was closed in order, and cannot be delayed. Only
// the option `metrics` counts its bytes, and that turns on every metric of every service.
// Tests: test/integration/mesh/network/patches.test.ts, test/integration/mesh/network/reconnect.test.ts
import type { Socket } from 'node:net'
import type { Connection, Libp2p, MessageStream } from '@libp2p/interface'
import { Uint8ArrayList } from 'uint8arraylist'
import { asError } from '../../../../protocols/shared/errors.ts'
import { lanePortOf } from '../lanes/port.ts'

type Send = (data: Uint8ArrayList) => { sentBytes: number; canSendMore: boolean }

type Sized = { byteLength: number }

/** The internals of a libp2p connection, which its types do not expose. */
interface Parts {
  muxer?: {
    localGoAway?: number
    remoteGoAway?: number
    ping(): Promise<number>
    onData(data: Sized): void
    send(data: Sized): boolean
  }
  maConn?: MessageStream & { sendData: Send; socket?: Socket }
  rtt?: number
}

export const partsOf = (connection: Connection): Parts => connection as Parts

/** The code with which yamux says that it closes a connection on purpose. */
const NORMAL_TERMINATION = 0
/** libp2p allows its other connections as much when it stops. */
const CLOSE_MS = 500

/** Reports the bytes that the muxer of a connection receives and sends. */
export function countTraffic(
  connection: Connection,
  count: Record<'received' | 'sent', (bytes: number) => void>,
): void {
  const { muxer } = partsOf(connection)
  if (muxer === undefined) return
  const { onData, send } = muxer
  muxer.onData = (data) => {
    count.received(data.byteLength)
    onData.call(muxer, data)
  }
  muxer.send = (data) => {
    count.sent(data.byteLength)
    return send.call(muxer, data)
  }
}

/** Whether one end announced that it would close the connection, as a node does when it stops. */
export function wasClosedInOrder(connection: Connection): boolean {
  const { localGoAway, remoteGoAway } = partsOf(connection).muxer ?? {}
  return localGoAway === NORMAL_TERMINATION || remoteGoAway === NORMAL_TERMINATION
}

/**
 * Announces the end of the inbound connections and closes them. When libp2p stops, its listeners destroy their sockets
 * before it can announce that, and peers would take the stop for a crash.
 */
export async function closeInbound(libp2p: Libp2p): Promise<void> {
  const inbound = libp2p.getConnections().filter(({ direction }) => direction === 'inbound')
  await Promise.allSettled(inbound.map((connection) => connection.close({ signal: AbortSignal.timeout(CLOSE_MS) })))
}

/**
 * Holds back all bytes for peers, for `kairos chaos`. The muxer's windows bound how much can wait, so blocks stay on libp2p.
 *
 * @returns a function that sends what is waiting and ends the delay
 */
export function delaySending(libp2p: Libp2p, ms: number): () => void {
  const ends = new Map<Connection, () => void>()
  // A relayed connection runs inside a direct one, and is delayed with it.
  const begin = (connection: Connection): void => {
    const { maConn } = partsOf(connection)
    if (connection.direct && maConn !== undefined) ends.set(connection, delayed(maConn, ms))
  }
  const listening = new AbortController()
  const { signal } = listening
  libp2p.addEventListener('connection:open', ({ detail }) => begin(detail), { signal })
  libp2p.addEventListener('connection:close', ({ detail }) => void ends.delete(detail), { signal })
  for (const connection of libp2p.getConnections()) begin(connection)
  const resumeLanes = lanePortOf(libp2p)?.lanes?.suspend()
  return () => {
    resumeLanes?.()
    listening.abort()
    for (const end of ends.values()) end()
  }
}

function delayed(maConn: NonNullable<Parts['maConn']>, ms: number): () => void {
  const { sendData } = maConn
  const waiting: { data: Uint8ArrayList; timer: NodeJS.Timeout }[] = []
  const sendNext = (): void => {
    const { data, timer } = waiting.shift()!
    clearTimeout(timer)
    try {
      if (maConn.status === 'open') sendData.call(maConn, data)
    } catch (error) {
      maConn.abort(asError(error))
    }
  }
  maConn.sendData = (data) => {
    waiting.push({ data: new Uint8ArrayList(data.slice()), timer: setTimeout(sendNext, ms) })
    return { sentBytes: data.byteLength, canSendMore: true }
  }
  return () => {
    maConn.sendData = sendData
    while (waiting.length > 0) sendNext()
  }
}
