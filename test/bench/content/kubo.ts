import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { join } from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { eventually } from '../../helpers/processes.ts'

const run = promisify(execFile)

/** @returns undefined when there is no Kubo on the PATH */
export function kuboVersion(): string | undefined {
  try {
    return execFileSync('ipfs', ['version', '--number'], { encoding: 'utf8' }).trim()
  } catch {
    return undefined
  }
}

/** A Kubo with a disk of its own. It ends with the namespace that it is started in. */
export class Kubo {
  readonly apiAddress: string
  readonly #env: NodeJS.ProcessEnv

  private constructor(env: NodeJS.ProcessEnv, apiAddress: string) {
    this.#env = env
    this.apiAddress = apiAddress
  }

  /** The profile `test` takes free ports on loopback, no bootstrap peers and no discovery. */
  static async start(path: string, { syncs = false } = {}): Promise<Kubo> {
    const env = { ...process.env, IPFS_PATH: path, IPFS_TELEMETRY: 'off' }
    await run('ipfs', ['init', '--empty-repo', '--profile=test'], { env })
    if (syncs) await enableSyncs(path)
    spawn('ipfs', ['daemon'], { env, stdio: 'ignore' })
    return eventually('Kubo listens', async () => {
      // A command would take the lock of a repository whose daemon is only about to.
      const address = (await readFile(join(path, 'api'), 'utf8').catch(() => '')).trim()
      const kubo = new Kubo(env, address)
      const isUp = address !== '' && (await kubo.address().catch(() => undefined)) !== undefined
      return isUp && kubo
    })
  }

  /** Cuts as ours do, and does not pin either. @returns CID of the file or directory */
  add(path: string): Promise<string> {
    return this.#ipfs(
      'add',
      '-r',
      '-Q',
      '--pin=false',
      '--cid-version=1',
      '--raw-leaves',
      '--chunker=size-1048576',
      path,
    )
  }

  /** @returns CIDs of files that it has, and does not pin */
  async addEach(paths: readonly string[]): Promise<string[]> {
    const text = await this.#ipfs('add', '-q', '--pin=false', '--cid-version=1', '--raw-leaves', ...paths)
    return text.split('\n')
  }

  async connect(other: Kubo): Promise<void> {
    await this.#call('swarm/connect', await other.address())
  }

  /** Answers when it has all blocks. */
  async pin(cid: string): Promise<void> {
    await this.#ipfs('pin', 'add', cid)
  }

  async get(cid: string, target: string): Promise<void> {
    await this.#ipfs('get', '--progress=false', cid, '-o', target)
  }

  cat(cid: string): Promise<void> {
    return runDiscarding('ipfs', ['cat', '--progress=false', cid], this.#env)
  }

  async address(): Promise<string> {
    const { Addresses } = JSON.parse(await this.#call('id')) as { Addresses: string[] | null }
    const address = Addresses?.find((one) => one.startsWith('/ip4/127.0.0.1/tcp/'))
    if (address === undefined) throw new Error('Kubo listens nowhere')
    return address
  }

  async #call(command: string, ...args: string[]): Promise<string> {
    const query = new URLSearchParams(args.map((arg): [string, string] => ['arg', arg]))
    // `fetch` would give up on a pin after five minutes.
    const sent = request(`${urlOf(this.apiAddress)}/api/v0/${command}?${query}`, { method: 'POST', agent: false })
    const [response] = await once(sent.end(), 'response')
    const text = await readText(response)
    if (response.statusCode !== 200) throw new Error(`Kubo, ${command}: ${text.slice(0, 300)}`)
    return text
  }

  async #ipfs(...args: string[]): Promise<string> {
    const { stdout } = await run('ipfs', args, { env: this.#env, maxBuffer: 2 ** 26 })
    return stdout.trim()
  }
}

/** The output goes through a pipe, as it would to another program. */
export async function runDiscarding(program: string, args: string[], env = process.env): Promise<void> {
  const [code] = await once(
    spawn('bash', ['-o', 'pipefail', '-c', '"$@" | cat', '-', program, ...args], {
      env,
      stdio: ['ignore', 'ignore', 'inherit'],
    }),
    'exit',
  )
  if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}`)
}

/** Makes a new repository sync each block, as ours does. By default Kubo syncs none. */
export async function enableSyncs(path: string): Promise<void> {
  const config = JSON.parse(await readFile(join(path, 'config'), 'utf8'))
  config.Datastore.Spec.mounts.find(({ type }: { type: string }) => type === 'flatfs').sync = true
  await writeFile(join(path, 'config'), JSON.stringify(config))
}

/** @param address - such as `/ip4/127.0.0.1/tcp/5001` */
export function urlOf(address: string): string {
  const [, , host, , port] = address.split('/')
  return `http://${host}:${port}`
}
