import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { lstat, rm } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { IS_WINDOWS, MAX_SOCKET_BYTES } from './system.ts'

/** A socket or named pipe that shows that this process lives. The system closes it however the process ends. */
export interface Beacon {
  address: string
  close(): void
}

/** @returns undefined if no socket can be made */
export async function openBeacon(directory: string): Promise<Beacon | undefined> {
  const name = `kairos-${randomBytes(6).toString('hex')}`
  const addresses = IS_WINDOWS
    ? [`\\\\.\\pipe\\${name}`]
    : [resolve(directory), '/tmp'].map((place) => join(place, `${name}.sock`))
  for (const address of addresses.filter((one) => Buffer.byteLength(one) <= MAX_SOCKET_BYTES)) {
    const server = createServer((socket) => socket.destroy()).unref()
    const isListening = await once(server.listen({ path: address, exclusive: true }), 'listening').then(
      () => true,
      () => false,
    )
    server.on('error', () => undefined)
    if (isListening) return { address, close: () => void server.close() }
  }
  return undefined
}

/** Only the answer that nobody listens counts. A beacon that this user may not reach is not dark. */
export async function isDark(address: string): Promise<boolean> {
  const probe = connect({ path: address })
  return once(probe, 'connect')
    .then(
      () => false,
      ({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED' || code === 'ENOENT',
    )
    .finally(() => probe.destroy())
}

/** Removes the socket file that a killed process has left. */
export async function removeBeacon(address: string): Promise<void> {
  if (!IS_WINDOWS && (await lstat(address).catch(() => undefined))?.isSocket()) await rm(address).catch(() => undefined)
}
