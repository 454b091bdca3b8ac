import { isDeepStrictEqual } from 'node:util'
import { freePort } from '../ports.ts'
import { eventually, Stage } from '../processes.ts'

const PROFILE = ['--profile', 'test', '-q']

/** Real nodes that are driven only by commands, and know only the addresses that their tickets gave them. */
export class Household {
  readonly stage: Stage
  readonly #running = new Map()
  readonly #ports = new Map<string, number>()

  private constructor(stage: Stage) {
    this.stage = stage
  }

  static async open(): Promise<Household> {
    return new Household(await Stage.open())
  }

  close(): Promise<void> {
    return this.stage.close()
  }

  kairos(name: string, ...args: string[]) {
    return this.stage.kairos(name, args)
  }

  did(name: string, ...args: string[]): Promise<string> {
    return this.stage.did(name, args)
  }

  async json(name: string, ...args: string[]) {
    return JSON.parse(await this.did(name, ...args, '--json'))
  }

  /** Repeats a command until it succeeds. */
  async succeeds(name: string, ...args: string[]) {
    const refusals = new Set<string>()
    const attempt = async () => {
      const { code, stderr } = await this.kairos(name, ...args)
      refusals.add(stderr)
      return code === 0
    }
    await eventually(`${args.join(' ')} succeeds on ${name}`, attempt).catch((error) => {
      throw new Error([error.message, ...refusals].join('\n'))
    })
  }

  async found(name: string, ...flags: string[]): Promise<void> {
    await this.did(name, 'init', '--name', name, ...PROFILE, ...flags)
    await this.run(name)
  }

  /** Joins with a ticket of a running node, and starts. */
  async join(name: string, through: string, ...invitation: string[]): Promise<void> {
    const ticket = (await this.did(through, 'invite', '-q', ...invitation)).trim()
    await this.did(name, 'join', ticket, '--name', name, ...PROFILE)
    await this.run(name)
  }

  async run(name: string): Promise<void> {
    this.#ports.set(name, this.#ports.get(name) ?? (await freePort()))
    this.#running.set(name, await this.stage.run(name, { KAIROS_NETWORK_LISTEN: this.#address(name) }))
  }

  /** Runs a node in a process of its own, so that it can be killed. */
  async runApart(name: string): Promise<void> {
    this.#ports.set(name, this.#ports.get(name) ?? (await freePort()))
    this.#running.set(
      name,
      await this.stage.runApart(name, [], { env: { KAIROS_NETWORK_LISTEN: this.#address(name) } }),
    )
  }

  async kill(name: string): Promise<void> {
    await this.#running.get(name).stop('SIGKILL')
  }

  /** Writes the address of a node into its configuration, so that it also has it while `kairos recover` runs it. */
  async keepAddress(name: string): Promise<void> {
    await this.did(name, 'config', 'set', 'network.listen', this.#address(name))
  }

  /** Gives a node that does not run the address of one that is gone. */
  move(name: string, gone: string): void {
    this.#ports.set(name, this.#ports.get(gone)!)
  }

  async end(name: string): Promise<void> {
    await this.#running.get(name).stop()
  }

  async leave(name: string): Promise<void> {
    await this.succeeds(name, 'leave', '--yes')
    await this.#running.get(name).end
  }

  async peerId(name: string): Promise<string> {
    return (await this.json(name, 'id')).peerId
  }

  /** @returns the error; an empty text if the two are connected */
  async dial(from: string, to: string): Promise<string> {
    const address = `${this.#address(to)}/p2p/${await this.peerId(to)}`
    const { code, stderr } = await this.kairos(from, 'peer', 'connect', address)
    return code === 0 ? '' : stderr
  }

  async connect(from: string, to: string): Promise<void> {
    await eventually(`${from} is connected to ${to}`, async () => (await this.dial(from, to)) === '')
  }

  /** Has a restored node admit another one, also if its backup does not know that one. */
  async confirm(name: string, restored: string): Promise<void> {
    await eventually(`${restored} admits ${name}`, async () => {
      const isConnected = (await this.dial(name, restored)) === ''
      const { code, stdout } = await this.kairos(restored, 'share', 'confirm', '--json')
      return isConnected && code === 0 && JSON.parse(stdout).confirmed.length === 0
    })
  }

  /** Waits until the chain at a node lists exactly these running nodes. */
  async signers(at: string, names: readonly string[]): Promise<void> {
    const wanted = (await Promise.all(names.map((name) => this.peerId(name)))).sort()
    await eventually(`${at} lists ${names.join(', ')}`, async () => {
      const { operators } = await this.json(at, 'validators')
      return isDeepStrictEqual(operators.flatMap(({ members }) => members.map(({ peerId }) => peerId)).sort(), wanted)
    })
  }

  /** Makes the cell of this name, whose first node has that name too, the second operator. */
  async admit(name: string, by: string): Promise<void> {
    const terms = ['--name', name, '--cell', name, '--weight', '1', '--member', await this.peerId(name)]
    await this.succeeds(by, 'validator', 'move', 'operator', ...terms)
    await this.succeeds(name, 'kv', 'set', 'founded', '1')
  }

  #address(name: string): string {
    return `/ip4/127.0.0.1/tcp/${this.#ports.get(name)}`
  }
}
