import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CellApi, type Access } from '../helpers/cell/cell-api.ts'
import { ROOT } from '../helpers/kairos.ts'
import type { Fault } from '../helpers/network/wire.ts'
import { createNetwork, createVolume, LABELS, TODAY } from './engine.ts'
import { GenericContainer, getContainerRuntimeClient, Wait, type StartedTestContainer } from './testcontainers.ts'

/** Only says that something hangs: a busy machine takes minutes for what takes seconds by itself. */
const START_MS = 240_000
const PORT = 18_789
const SMALL_DISK = '64m'
/** The membership is what is made once; a container made anew finds it on its volume. */
const FOUND = '[ -e /data/genesis ] || kairos init --name "$NAME" --profile server -q; exec kairos run'
const JOIN = '[ -e /data/genesis ] || kairos join "$TICKET" --name "$NAME" --profile server -q; exec kairos run'

interface Node {
  script: string
  ticket: string
  image: string
  container: StartedTestContainer | undefined
  access: Access | undefined
  peerId: string
}

/** One cell, each node in a container with a volume of its own, on a network of their own. */
export class ContainerCell extends CellApi {
  readonly #id = `kairos-e2e-${randomBytes(3).toString('hex')}`
  readonly #nodes = new Map<string, Node>()
  readonly #keepers: StartedTestContainer[] = []

  /** `a` founds it, the others join; all vote. */
  static async of(names: string[], image = TODAY): Promise<ContainerCell> {
    const cell = new ContainerCell()
    await createNetwork(cell.#id)
    try {
      const [first, ...others] = names
      await cell.add(first!, undefined, image)
      for (const name of others) await cell.add(name, first, image)
      await cell.voters(names.length)
      return cell
    } catch (error) {
      await cell.close('start')
      throw error
    }
  }

  override get names(): string[] {
    return [...this.#nodes.keys()]
  }

  override get running(): string[] {
    return this.names.filter((name) => this.#node(name).container !== undefined)
  }

  override peerId(name: string): string {
    return this.#node(name).peerId
  }

  protected override access(name: string): Access | undefined {
    return this.#node(name).access
  }

  /** A new node on an empty volume; `issuer` invites it, without one it founds the mesh. */
  async add(name: string, issuer?: string, image = TODAY): Promise<void> {
    await createVolume(this.#volume(name))
    await this.#add(name, issuer, image)
  }

  /**
   * A new node on a small disk of its own, which lies in memory.
   *
   * @returns what fills it, and what makes room again
   */
  async addOnSmallDisk(name: string, issuer: string): Promise<{ fill(): Promise<void>; clear(): Promise<void> }> {
    await createVolume(this.#volume(name), {
      type: 'tmpfs',
      device: 'tmpfs',
      o: `size=${SMALL_DISK},uid=1000,mode=700`,
    })
    // The disk is there for as long as a container has it.
    const keeper = await new GenericContainer(TODAY)
      .withName(`${this.#id}-${name}-disk`)
      .withLabels(LABELS)
      .withNetworkMode('none')
      .withBindMounts([{ source: this.#volume(name), target: '/data', mode: 'rw' }])
      .withEntrypoint(['sleep', 'infinity'])
      .withWaitStrategy(Wait.forSuccessfulCommand('true'))
      .start()
    this.#keepers.push(keeper)
    await this.#add(name, issuer, TODAY)
    return {
      fill: async () => void (await keeper.exec(['dd', 'if=/dev/zero', 'of=/data/filler', 'bs=4096'])),
      clear: async () => void (await keeper.exec(['rm', '/data/filler'])),
    }
  }

  async #add(name: string, issuer: string | undefined, image: string): Promise<void> {
    const ticket = issuer === undefined ? '' : await this.kairos(issuer, 'invite', '--role', 'full', '-q')
    const script = issuer === undefined ? FOUND : JOIN
    this.#nodes.set(name, { script, ticket, image, container: undefined, access: undefined, peerId: '' })
    await this.start(name)
  }

  /** Makes its container anew, of another image if that is given; key and data are on the volume. */
  async start(name: string, image = this.#node(name).image, env: NodeJS.ProcessEnv = {}): Promise<void> {
    const node = this.#node(name)
    node.image = image
    node.container = await new GenericContainer(image)
      .withName(`${this.#id}-${name}`)
      .withLabels(LABELS)
      .withNetworkMode(this.#id)
      .withBindMounts([{ source: this.#volume(name), target: '/data', mode: 'rw' }])
      .withEnvironment({
        NAME: name,
        TICKET: node.ticket,
        KAIROS_API_HOST: '0.0.0.0',
        KAIROS_API_INSECURE_LISTEN: 'true',
        // The container's own address is another one each time.
        KAIROS_NETWORK_ANNOUNCE: `/dns4/${this.#id}-${name}/tcp/${PORT}`,
        ...(env as Record<string, string>),
      })
      .withEntrypoint(['sh', '-c', node.script])
      .withWaitStrategy(Wait.forLogMessage(/ready: /))
      .withStartupTimeout(START_MS)
      .start()
    await this.#look(name)
  }

  /** One `kairos` command, typed inside the container. */
  async kairos(name: string, ...args: string[]): Promise<string> {
    const { stdout, stderr, exitCode } = await this.#container(name).exec(['kairos', ...args])
    if (exitCode !== 0) throw new Error(`kairos ${args[0]} on ${name} failed (${exitCode}): ${stderr}`)
    return stdout.trim()
  }

  /** As an operator stops it, or with SIGKILL as a crash does. */
  async end(name: string, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const node = this.#node(name)
    const handle = await this.#handle(name)
    if (signal === 'SIGKILL') await handle.kill()
    else await handle.stop({ t: 30 })
    node.container = undefined
    await handle.remove({ force: true })
  }

  /** @returns the exit code of a node that ends by itself */
  async ended(name: string): Promise<number> {
    const node = this.#node(name)
    const handle = await this.#handle(name)
    const { StatusCode } = (await handle.wait()) as { StatusCode: number }
    node.container = undefined
    await handle.remove({ force: true })
    return StatusCode
  }

  async pause(name: string): Promise<void> {
    await (await this.#handle(name)).pause()
  }

  async resume(name: string): Promise<void> {
    await (await this.#handle(name)).unpause()
  }

  /** What a firewall does with the packets between this node and all others, until `mend`; its clients still reach it. */
  async disturb(name: string, fault: Fault): Promise<void> {
    const others = this.running.filter((other) => other !== name)
    const dice = fault === 'loss' ? ['-m', 'statistic', '--mode', 'random', '--probability', '0.3'] : []
    for (const address of await Promise.all(others.map((other) => this.#address(other)))) {
      if (fault !== 'outbound') await this.#firewall(name, '-A', 'INPUT', '-s', address, ...dice, '-j', 'DROP')
      if (fault !== 'inbound') await this.#firewall(name, '-A', 'OUTPUT', '-d', address, ...dice, '-j', 'DROP')
    }
  }

  async mend(name: string): Promise<void> {
    await this.#firewall(name, '-F')
  }

  /** @param failed - title of the test that failed: then the logs are kept, and it is said where */
  async close(failed?: string, history?: unknown): Promise<void> {
    if (failed !== undefined) {
      const folder = join(ROOT, '.kairos/e2e', `${this.#id} ${failed.replaceAll(/[^\w ]+/g, '').slice(0, 60)}`)
      await mkdir(folder, { recursive: true })
      if (history !== undefined) await writeFile(join(folder, 'history.json'), JSON.stringify(history))
      for (const name of this.running) await writeFile(join(folder, `${name}.log`), await this.#log(name))
      console.log(`      the logs are in ${folder}`)
    }
    const { container } = await getContainerRuntimeClient()
    for (const name of this.running) await (await this.#handle(name)).remove({ force: true })
    for (const keeper of this.#keepers) await container.getById(keeper.getId()).remove({ force: true })
    for (const name of this.names) await container.dockerode.getVolume(this.#volume(name)).remove()
    await container.dockerode.getNetwork(this.#id).remove()
  }

  async #look(name: string): Promise<void> {
    const node = this.#node(name)
    const token = await this.#container(name).exec(['cat', '/data/api.token'])
    node.access = { url: `http://${await this.#address(name)}:3333`, token: token.stdout.trim() }
    node.peerId = (await this.get<{ peerId: string }>(name, 'id')).peerId
  }

  async #address(name: string): Promise<string> {
    const { NetworkSettings } = await (await this.#handle(name)).inspect()
    return NetworkSettings.Networks[this.#id]!.IPAddress
  }

  async #firewall(name: string, ...rule: string[]): Promise<void> {
    const { State } = await (await this.#handle(name)).inspect()
    execFileSync('nsenter', ['-t', String(State.Pid), '-n', 'iptables', '-w', ...rule])
  }

  async #log(name: string): Promise<string> {
    return execFileSync('docker', ['logs', this.#container(name).getId()], { encoding: 'utf8', maxBuffer: 2 ** 28 })
  }

  async #handle(name: string) {
    const { container } = await getContainerRuntimeClient()
    return container.getById(this.#container(name).getId())
  }

  #volume(name: string): string {
    return `${this.#id}-${name}`
  }

  #container(name: string): StartedTestContainer {
    const { container } = this.#node(name)
    if (container === undefined) throw new Error(`${name} does not run`)
    return container
  }

  #node(name: string): Node {
    const node = this.#nodes.get(name)
    if (node === undefined) throw new Error(`there is no ${name}`)
    return node
  }
}
