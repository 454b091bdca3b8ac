import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '../ports.ts'
import { eventually } from '../processes.ts'

/**
 * Starts a Kubo that listens on loopback only, and knows no peer and no router but the given ones.
 *
 * @param options.dht - `server` or `client`, of the DHT that Kubo has for private networks
 * @param options.security - `TLS` or `Noise`, to turn the other one off
 * @param options.prepare - changes the repository before the daemon starts
 */
export async function startKubo(
  path,
  {
    router = undefined,
    dht = undefined,
    security = undefined,
    bootstrap = [],
    prepare = undefined,
    env: more = {},
  } = {},
) {
  const env = { ...process.env, IPFS_PATH: path, IPFS_TELEMETRY: 'off', ...more }
  const ipfs = async (...args) => (await promisify(execFile)('ipfs', args, { env, timeout: 60_000 })).stdout.trim()
  await ipfs('init', '--empty-repo', '--profile=test').catch((cause) => {
    throw new Error('this needs Kubo (`ipfs`) on the PATH', { cause })
  })
  const port = await freePort()
  const config = JSON.parse(await readFile(join(path, 'config'), 'utf8'))
  Object.assign(config, {
    AutoConf: { Enabled: false },
    AutoTLS: { Enabled: false },
    Bootstrap: bootstrap,
    DNS: { Resolvers: {} },
    Ipns: { ...config.Ipns, DelegatedPublishers: [] },
    Provide: { Enabled: false },
    Routing: router === undefined ? { Type: 'none' } : { Type: 'delegated', DelegatedRouters: [router] },
  })
  if (dht !== undefined) config.Routing = { Type: `dht${dht}`, LoopbackAddressesOnLanDHT: true, DelegatedRouters: [] }
  if (security !== undefined) config.Swarm.Transports.Security = { TLS: false, Noise: false, [security]: 100 }
  config.Addresses.Gateway = `/ip4/127.0.0.1/tcp/${port}`
  config.Gateway.PublicGateways = { localhost: { Paths: ['/ipfs'], UseSubdomains: true, DeserializedResponses: true } }
  await writeFile(join(path, 'config'), JSON.stringify(config))
  await prepare?.(path)
  const child = spawn('ipfs', ['daemon', ...((router ?? dht) === undefined ? ['--offline'] : [])], { env })
  const ended = once(child, 'exit')
  let said = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (said += chunk))
  await eventually('Kubo is ready', () => said.includes('Daemon is ready') || child.exitCode !== null)
  if (child.exitCode !== null) throw new Error(`Kubo did not start: ${said}`)
  const address = async () => (await ipfs('id', '-f', '<addrs>')).split('\n')[0]
  const apiPort = (await readFile(join(path, 'api'), 'utf8')).trim().split('/').at(-1)
  const call = async (command) =>
    (await fetch(`http://127.0.0.1:${apiPort}/api/v0/${command}`, { method: 'POST' })).text()
  return { ipfs, call, address, port, url: `http://127.0.0.1:${port}`, stop: () => (child.kill('SIGKILL'), ended) }
}
