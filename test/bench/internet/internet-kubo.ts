import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '../../helpers/processes.ts'
import type { Host } from '../../internet/harness/index.ts'
import { startQuietly } from './internet-clients.ts'

const API_PORT = 5001

/** A Kubo on a host of the test network. It speaks TCP, as Kairos does, and knows only the peers that it is told. */
export class HostedKubo {
  readonly #host: Host

  private constructor(host: Host) {
    this.#host = host
  }

  static async start(host: Host): Promise<HostedKubo> {
    const env = { IPFS_PATH: `${host.path}.kubo`, IPFS_TELEMETRY: 'off' }
    // The profile `test` has no bootstrap peers, no discovery and no services on the internet.
    const { code, stderr } = await host.exec(['ipfs', 'init', '--empty-repo', '--profile=test'], { env })
    if (code !== 0) throw new Error(`ipfs init: ${stderr}`)
    const file = join(env.IPFS_PATH, 'config')
    const config = JSON.parse(await readFile(file, 'utf8'))
    Object.assign(config.Addresses, { Swarm: [`/ip4/${host.address}/tcp/4001`], API: `/ip4/127.0.0.1/tcp/${API_PORT}` })
    config.Routing.Type = 'none'
    // Without routing, a new peer is asked for blocks only if every peer is.
    config.Internal = { Bitswap: { BroadcastControl: { Enable: false } } }
    await writeFile(file, JSON.stringify(config))
    startQuietly(host, ['ipfs', 'daemon'], env)
    const kubo = new HostedKubo(host)
    await eventually('Kubo listens', () => kubo.#call('id').catch(() => undefined))
    return kubo
  }

  async connect(other: HostedKubo): Promise<void> {
    await this.#call(`swarm/connect?arg=/ip4/${other.#host.address}/tcp/4001/p2p/${(await other.#call('id')).ID}`)
  }

  /** Cuts a file as Kairos does. @returns its CID */
  async add(path: string): Promise<string> {
    return (await this.#call('add?cid-version=1&raw-leaves=true&chunker=size-1048576', '-F', `file=@${path}`)).Hash
  }

  /** Resolves when it has all blocks. */
  async pin(cid: string): Promise<void> {
    await this.#call(`pin/add?arg=${cid}`)
  }

  async #call(command: string, ...flags: string[]): Promise<any> {
    const curl = ['curl', '-sS', '--fail-with-body', '-m', '120', '--noproxy', '*', '-X', 'POST', ...flags]
    const { code, stdout, stderr } = await this.#host.exec([...curl, `http://127.0.0.1:${API_PORT}/api/v0/${command}`])
    if (code !== 0) throw new Error(`Kubo, ${command}: ${stderr}${stdout}`)
    return JSON.parse(stdout)
  }
}
