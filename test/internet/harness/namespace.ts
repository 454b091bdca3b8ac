import { spawn, type ChildProcessWithoutNullStreams, type SpawnOptionsWithoutStdio } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { cleanEnv, ended, type Ended } from '../../helpers/kairos.ts'

/** A network namespace. Nothing that runs in it can reach the machine's own network. */
export class Namespace {
  readonly id: string

  constructor(id: string) {
    this.id = id
  }

  /** Starts a program. It is killed with the namespace at the latest. */
  spawn(command: string[], options: SpawnOptionsWithoutStdio = {}): ChildProcessWithoutNullStreams {
    return spawn('ip', ['netns', 'exec', this.id, ...command], { ...options, env: cleanEnv(options.env) })
  }

  /** Runs a program to its end, whatever its exit code is. */
  exec(command: string[], options: SpawnOptionsWithoutStdio = {}): Promise<Ended> {
    const child = this.spawn(command, options)
    child.stdin.end()
    return ended(child)
  }

  /** Runs lines of shell that must all succeed. @returns their stdout */
  async sh(...lines: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.exec(['sh', '-ec', lines.join('\n')])
    if (code !== 0) throw new Error(`exit code ${code} in ${this.id}:\n${lines.join('\n')}\n${stderr}`)
    return stdout
  }
}

/** Waits for the end of its input, then kills what runs in the namespaces whose names begin with $1 and deletes them. */
const CLEANER = `
cat >/dev/null
for path in /run/netns/"$1"*; do
  [ -e "$path" ] || continue
  name=$(basename "$path")
  while pids=$(ip netns pids "$name") && [ -n "$pids" ]; do kill -KILL $pids; sleep 0.05; done
  ip netns delete "$name"
done`

/**
 * The namespaces of one test network. A separate process removes them when its pipe from this process closes, so nothing
 * is left behind even if the tests are killed.
 */
export class Namespaces {
  readonly #prefix = `kairos-${randomBytes(4).toString('hex')}-`
  readonly #cleaner = spawn('sh', ['-c', CLEANER, 'cleaner', this.#prefix], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  readonly #removed = once(this.#cleaner, 'exit')

  async add(name: string): Promise<Namespace> {
    const namespace = new Namespace(this.#prefix + name)
    const { code, stderr } = await ended(spawn('ip', ['netns', 'add', namespace.id]))
    if (code !== 0) throw new Error(`cannot create the network namespace of ${name}: ${stderr}`)
    await namespace.sh('ip link set lo up')
    return namespace
  }

  async close(): Promise<void> {
    this.#cleaner.stdin.end()
    await this.#removed
  }
}
