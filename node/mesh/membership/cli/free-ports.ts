import { createServer } from 'node:net'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { Workplace } from '../../../base/cli/workplace.ts'
import { loadConfig } from '../../../base/config/node-config.ts'
import { localListen, MESH_PORT, serverListen } from '../listen-addresses.ts'
import { profileSettings, type ProfileFlags } from '../profiles.ts'

const MAX_TRIED_PORTS = 100

/**
 * Chooses the ports of a new node, unless its user has. A second node on a machine gets the next free ones.
 *
 * @param isLocal - the node's mesh stays on this machine
 * @returns the settings by dotted key, and a sentence for each port that is not the usual one
 */
export async function choosePorts(
  { paths, env }: Workplace,
  flags: ProfileFlags,
  isLocal: boolean,
): Promise<{ settings: Record<string, string>; notes: string[] }> {
  const { config, sources } = await loadConfig({ path: paths.config, env })
  const ofFlags = profileSettings(flags)
  const [settings, notes]: [Record<string, string>, string[]] = [{}, []]
  const usual = sources['network.listen'] === 'default' ? (isLocal ? localListen : serverListen)(MESH_PORT) : undefined
  const wanted = flags.listen === undefined ? (ofFlags['network.listen'] ?? usual) : undefined
  const listen = [localListen, serverListen].find((listenOn) => listenOn(MESH_PORT) === wanted)
  if (listen !== undefined) {
    const port = await findFreePort(listen === localListen ? '127.0.0.1' : '0.0.0.0', MESH_PORT)
    settings['network.listen'] = listen(port)
    if (port !== MESH_PORT) notes.push(`Port ${MESH_PORT} is in use, so the node listens on port ${port}.`)
  }
  if (sources['api.port'] === 'default' && ofFlags['api.port'] === undefined) {
    const port = await findFreePort(config.api.host, config.api.port)
    if (port === config.api.port) return { settings, notes }
    settings['api.port'] = String(port)
    notes.push(`Port ${config.api.port} is in use, so the node’s API and page use port ${port}.`)
  }
  return { settings, notes }
}

/** @returns the first port if none is free, so that the node's start reports the fault */
async function findFreePort(host: string, first: number): Promise<number> {
  for (let port = first; port < first + MAX_TRIED_PORTS; port++) if (!(await isTaken(host, port))) return port
  return first
}

function isTaken(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy())
    server.once('error', (error) => resolve(codeOf(error) === 'EADDRINUSE'))
    server.listen({ host, port }, () => server.close(() => resolve(false)))
  })
}
