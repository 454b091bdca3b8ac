import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BIN, type Ended } from '../../helpers/kairos.ts'
import type { Cable } from './cable.ts'
import { Namespace } from './namespace.ts'

/** These only detect a hang: a busy machine may take this long for something that is quick by itself. */
const COMMAND_TIMEOUT_MS = 120_000
const START_TIMEOUT_MS = 180_000

export interface HostOptions {
  /** The program, where it is not that of this checkout. */
  bin?: string
  env?: NodeJS.ProcessEnv
}

/** A machine with one node directory. */
export class Host extends Namespace {
  readonly name: string
  readonly cable: Cable
  /** The node's directory. Its log is the file beside it, with `.log` appended. */
  readonly path: string
  /** Only public hosts have one. */
  readonly ipv6: string | undefined
  #node: ChildProcess | undefined

  constructor(init: { namespace: Namespace; name: string; cable: Cable; directory: string; ipv6?: string }) {
    super(init.namespace.id)
    this.name = init.name
    this.cable = init.cable
    this.path = join(init.directory, init.name)
    this.ipv6 = init.ipv6
  }

  /** The IPv4 address of its interface. */
  get address(): string {
    return this.cable.address
  }

  /** The process of the running node. */
  get pid(): number | undefined {
    return this.#node?.pid
  }

  kairos(args: string[], { bin = BIN, env = {} }: HostOptions = {}): Promise<Ended> {
    return this.exec([process.execPath, bin, '--path', this.path, ...args], { env, timeout: COMMAND_TIMEOUT_MS })
  }

  /** Runs a command that must succeed. @returns its stdout, trimmed */
  async did(args: string[], options: HostOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.kairos(args, options)
    if (code !== 0) throw new Error(`kairos ${args.join(' ').slice(0, 200)} on ${this.name}: exit ${code}\n${stderr}`)
    return stdout.trim()
  }

  async json<T = any>(args: string[]): Promise<T> {
    return JSON.parse(await this.did([...args, '--json'])) as T
  }

  /** Starts `kairos run` and waits until the node is ready. */
  async start({ bin = BIN, env = {} }: HostOptions = {}): Promise<void> {
    const node = this.spawn([process.execPath, bin, '--path', this.path, 'run'], { env })
    this.#node = node
    node.stdin.end()
    node.stdout.resume()
    node.stderr.on('data', (chunk) => appendFileSync(`${this.path}.log`, chunk))
    await new Promise<void>((resolve, reject) => {
      const fail = (why: string) => reject(new Error(`the node of ${this.name} ${why}; see ${this.path}.log`))
      node.stderr.on('data', (chunk) => String(chunk).includes('ready: ') && resolve())
      node.once('close', (code) => fail(`ended with exit code ${code}`))
      setTimeout(() => fail('did not become ready'), START_TIMEOUT_MS).unref()
    })
  }

  /** Ends the node and waits until it has gone. @returns its exit code, if it was running */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const node = this.#node
    this.#node = undefined
    if (node === undefined || node.exitCode !== null || node.signalCode !== null) return null
    node.kill(signal)
    await once(node, 'close')
    return node.exitCode
  }

  /** Calls the node's API with curl, which costs much less than a command. `route` follows `/api/v1/`. */
  async curl(route: string, args: string[] = []): Promise<Ended> {
    const read = async (file: string) => (await readFile(join(this.path, file), 'utf8').catch(() => '')).trim()
    const [url, token] = await Promise.all([read('api'), read('api.token')])
    if (url === '') return { code: 7, stdout: '', stderr: 'the node does not run' }
    const fixed = ['--silent', '--show-error', '--fail', '--noproxy', '*', '--oauth2-bearer', token]
    return this.exec(['curl', ...fixed, ...args, `${url}/api/v1/${route}`])
  }

  /** @returns a document of the API, or undefined if the node does not answer it in time */
  async api<T = any>(route: string, timeoutMs = 10_000): Promise<T | undefined> {
    const { code, stdout } = await this.curl(route, ['--max-time', String(timeoutMs / 1000)])
    return code === 0 ? (JSON.parse(stdout) as T) : undefined
  }
}
