import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import type { Kairos } from './kairos.ts'
import type { Failure } from './sentences.ts'

/** Gives the node a free port in place of the one that its E_PORT_TAKEN names. The port is saved, so it stays the same. */
export async function useAnotherPort(kairos: Kairos, failure: Failure): Promise<void> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  const setting = settingFor(failure, port)
  if (setting !== undefined) await kairos.command('config', 'set', ...setting)
}

export function settingFor({ details }: Failure, port: number): [key: string, value: string] | undefined {
  const { kind, subject: key, values: addresses = [] } = details ?? {}
  if (key === undefined) return undefined
  if (kind === 'taken-port') return [key, String(port)]
  // Only the first fixed port gets the new number, because two listeners cannot share one.
  const first = /\/tcp\/[1-9]\d*/.exec(addresses.join())?.[0]
  const moved = addresses.map((one) => one.replace(/\/tcp\/\d+/, (old) => (old === first ? `/tcp/${port}` : '/tcp/0')))
  return [key, moved.join(',')]
}
