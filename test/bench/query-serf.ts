import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { eventually } from '../helpers/processes.ts'

/** Serf's agents on loopback. Each answers a query with one word, from a handler that it starts in a shell. */
export class Serf {
  readonly #agents: ChildProcess[] = []
  #first: { bind: string; rpc: string } | undefined

  async growTo(size: number): Promise<void> {
    while (this.#agents.length < size) {
      const [bind, rpc] = [await freeAddress(), await freeAddress()]
      const own = [`-node=n${this.#agents.length}`, `-bind=${bind}`, `-rpc-addr=${rpc}`, '-log-level=err']
      const join = this.#first === undefined ? [] : [`-retry-join=${this.#first.bind}`, '-retry-interval=1s']
      const agent = spawn('serf', ['agent', ...own, ...join, '-event-handler=query:status=echo ready'], {
        stdio: 'ignore',
      })
      await once(agent, 'spawn')
      this.#agents.push(agent)
      this.#first ??= { bind, rpc }
    }
    const args = ['members', '-status=alive', `-rpc-addr=${this.#first!.rpc}`]
    const count = ({ stdout }: { stdout: string }): number => stdout.trim().split('\n').length
    await eventually(
      `${size} agents`,
      async () => (await promisify(execFile)('serf', args).then(count, () => 0)) === size,
    )
  }

  /** Lasts until the last answer. The command itself would wait for its time limit, and gossip may miss an agent. */
  async query(size: number): Promise<void> {
    const command = spawn('serf', ['query', `-rpc-addr=${this.#first!.rpc}`, '-no-ack', '-timeout=5s', 'status'])
    let answers = 0
    for await (const line of createInterface(command.stdout))
      if (line.startsWith('Response from') && ++answers === size) break
    command.kill()
    if (answers === 0) throw new Error('no agent of Serf has answered')
  }

  async close(): Promise<void> {
    const running = this.#agents.filter(({ exitCode }) => exitCode === null)
    await Promise.all(running.map((agent) => agent.kill('SIGKILL') && once(agent, 'exit')))
  }
}

async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return `127.0.0.1:${port}`
}
