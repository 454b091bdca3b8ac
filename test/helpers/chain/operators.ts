import { readFile, writeFile } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import type {
  ChainSummary,
  EpochDocument,
  EpochRow,
  MotionDocument,
  StatusDocument,
  ValidatorsDocument,
} from '../../../node/app/start/operations.ts'
import type { Answer } from '../cell/cell-api.ts'
import type { NodeHere } from '../here.ts'
import { MeshMember } from './mesh-member.ts'
import { freePort } from '../ports.ts'
import { document, eventually, Stage, type RunningProcess } from '../processes.ts'
import { disturb, Wire, type Fault } from '../network/wire.ts'

const PROFILE = ['--profile', 'test', '-q']
/** A tone at its own frequency: each node reports, and all agree. */
const TONE = {
  KAIROS_SIGNAL_SOURCE: 'synthetic',
  KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'tone',
  KAIROS_SIGNAL_RATE_HZ: '100',
  KAIROS_MASTER_TAU_MAX: '5',
}

/** A row of an epoch, and the height of that epoch. */
type Evidence = EpochDocument['evidenceRows'][number] & { in: number }

/** A mesh of real nodes of several operators, under loopback ports that stay. */
export class Operators {
  readonly stage: Stage
  readonly #running = new Map<string, NodeHere | RunningProcess>()
  readonly #ports = new Map<string, number>()
  readonly #wires = new Map<string, Wire>()
  readonly #members: MeshMember[] = []
  readonly #evidence = new Map<string, { to: number; rows: Evidence[] }>()

  private constructor(stage: Stage) {
    this.stage = stage
  }

  static async open(): Promise<Operators> {
    return new Operators(await Stage.open())
  }

  async close(): Promise<void> {
    for (const member of this.#members) await member.close()
    for (const wire of this.#wires.values()) wire.close()
    await this.stage.close()
  }

  /** Makes the ways to these nodes, which do not run yet, such as `disturb` needs. */
  async wire(names: readonly string[]): Promise<void> {
    for (const name of names) this.#wires.set(name, await Wire.open(this.#ports.get(name)!))
  }

  /** Between one that runs apart and all others; undefined mends all. */
  disturb(name: string, fault: Fault | undefined): void {
    disturb(this.#wires, name, this.pid(name), fault)
  }

  /** Ends every connection that runs through a wire. What was under way is lost. */
  hangUp(): void {
    for (const wire of this.#wires.values()) wire.hangUp()
  }

  /** Keeps nodes that start later from dialling a node that is gone for good. */
  forget(name: string): void {
    this.#ports.delete(name)
  }

  /** What is set up as this name, in the hands of the test. */
  async member(name: string): Promise<MeshMember> {
    const member = await MeshMember.open({
      directory: this.stage.path(name),
      listen: address(this.#ports.get(name)!),
      bootstrap: this.#others(name),
    })
    this.#members.push(member)
    return member
  }

  /** A mesh of one. Its chain is not quiet, so a tone keeps the epochs coming. */
  async init(name: string): Promise<void> {
    await this.stage.did(name, ['init', '--name', name, '--cell', name, '--idle-epoch', '10s', ...PROFILE])
    this.#ports.set(name, await freePort())
  }

  /**
   * One founder of each operator, named alike. Unless there are flags, the chain is not quiet, so a tone keeps the epochs
   * coming.
   *
   * @param weights - `alpha=3`, where they are not 1
   */
  async found(
    names: readonly string[],
    epochMs = 1000,
    weights: readonly string[] = [],
    ...flags: string[]
  ): Promise<void> {
    const entries: string[] = []
    for (const name of names) {
      const entry = await this.stage.did(name, ['init', '--founder', '--name', name, '--role', 'full', '--cell', name])
      await writeFile(this.stage.path(`${name}.json`), entry)
      entries.push(this.stage.path(`${name}.json`))
    }
    const pace = flags.length > 0 ? flags : ['--idle-epoch', `${10 * epochMs}ms`]
    const shape = ['--name', 'mesh', '--weight', '1', ...weights, '--epoch', `${epochMs}ms`, ...pace]
    const genesis = this.stage.path('genesis')
    await writeFile(genesis, await this.stage.did(names[0]!, ['genesis', 'create', ...shape, ...entries]))
    await Promise.all(names.map((name) => this.stage.did(name, ['init', '--genesis', genesis, ...PROFILE])))
    for (const name of names) this.#ports.set(name, await freePort())
  }

  /** Invites by a running full node. The new node has no limit, unless the invitation gives one. */
  async join(name: string, through: string, role: string, ...invitation: string[]): Promise<void> {
    if (role === 'light' && !invitation.some((flag) => /^--(allow|folder)$/.test(flag)))
      invitation.push('--allow', 'all')
    const ticket = (await this.stage.did(through, ['invite', '--role', role, '-q', ...invitation])).trim()
    await this.stage.did(name, ['join', ticket, '--name', name, ...PROFILE])
    this.#ports.set(name, await freePort())
  }

  /** Gives an address to a node that has joined by itself. */
  async place(name: string): Promise<void> {
    this.#ports.set(name, await freePort())
  }

  async run(name: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
    this.#running.set(name, await this.stage.run(name, this.#settings(name, env)))
  }

  /** In a process of its own, which can be killed. */
  async runApart(name: string, env: NodeJS.ProcessEnv = {}, bin?: string): Promise<void> {
    this.#running.set(name, await this.stage.runApart(name, [], { env: this.#settings(name, env), bin }))
  }

  /**
   * In a process of its own, without an address, and with no way but to this relay: the wires let in only who runs now,
   * until `disturb` mends them.
   */
  async runHidden(name: string, relay: string): Promise<void> {
    const children = [...this.#running.values()].flatMap((running) => ('child' in running ? [running.child.pid] : []))
    const known = new Set([process.pid, ...children])
    for (const wire of this.#wires.values()) wire.disturb((callerPid) => (known.has(callerPid) ? undefined : 'both'))
    await this.runApart(name, {
      KAIROS_NETWORK_LISTEN: '',
      KAIROS_NETWORK_BOOTSTRAP: address(this.#ports.get(relay)!),
    })
  }

  /** Gives one that does not run yet the address of another, which is gone. */
  replace(gone: string, by: string): void {
    this.#ports.set(by, this.#ports.get(gone)!)
    this.#ports.delete(gone)
  }

  #settings(name: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
    const wire = this.#wires.get(name)
    return {
      ...TONE,
      KAIROS_NETWORK_LISTEN: address(this.#ports.get(name)!),
      KAIROS_NETWORK_BOOTSTRAP: this.#others(name).join(','),
      ...(wire === undefined ? {} : { KAIROS_NETWORK_ANNOUNCE: address(wire.port) }),
      ...env,
    }
  }

  /** Of one that runs apart. */
  pid(name: string): number {
    const running = this.#running.get(name)
    if (running === undefined || !('child' in running)) throw new Error(`${name} has no process of its own`)
    return running.child.pid!
  }

  async metrics(name: string): Promise<string> {
    const [url, token] = await this.#access(name)
    return (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })).text()
  }

  /** Once the motion, which another node may have moved a moment ago, is known there. */
  async vote(name: string, motion: string, yes: boolean): Promise<Answer<MotionDocument>> {
    return eventually(`${name} knows the motion`, async () => {
      const answer = await this.call<MotionDocument>(name, 'motions/vote', { motion, yes })
      return answer.ok || answer.code !== 'E_MOTION_UNKNOWN' ? answer : undefined
    })
  }

  async validators(name: string): Promise<ValidatorsDocument> {
    const answer = await this.call<ValidatorsDocument>(name, 'validators')
    if (!answer.ok) throw new Error(`validators of ${name}: ${answer.code}`)
    return answer.data
  }

  async move(by: string, change: object): Promise<MotionDocument> {
    const answer = await this.call<MotionDocument>(by, 'motions/move', { change })
    if (!answer.ok) throw new Error(`no motion: ${answer.code}`)
    return answer.data
  }

  /** Moved by the first, voted for by all of these, and in force at each of them. */
  async setPolicy(names: readonly string[], policy: object): Promise<void> {
    const { id } = await this.move(names[0]!, { type: 'policy-set', policy })
    const holds = async (name: string) => {
      const found: object = (await this.validators(name)).policy
      return isDeepStrictEqual({ ...found, ...policy }, found)
    }
    // One that is behind for a moment can vote a little later.
    const votes = async (name: string) =>
      (await this.call(name, 'motions/vote', { motion: id, yes: true })).ok || holds(name)
    for (const name of names.slice(1)) await eventually(`${name} votes`, () => votes(name))
    await Promise.all(names.map((name) => eventually(`the policy holds at ${name}`, () => holds(name))))
  }

  /** All that the epochs up to the present say of who contradicted itself; each epoch is looked at once. */
  async evidence(name: string): Promise<Evidence[]> {
    const seen = this.#evidence.get(name) ?? { to: 0, rows: [] }
    this.#evidence.set(name, seen)
    for (const { height, evidence } of await this.#list(name, Math.max(1, seen.to), 1000)) {
      if (height <= seen.to) continue
      seen.to = height
      if (evidence === 0) continue
      const epoch = await this.call<EpochDocument>(name, `epochs/show?height=${height}`)
      if (epoch.ok) seen.rows.push(...epoch.data.evidenceRows.map((row) => ({ ...row, in: height })))
    }
    return seen.rows
  }

  /** @param body - of a POST; a GET without */
  async call<T>(name: string, route: string, body?: object): Promise<Answer<T>> {
    try {
      const [url, token] = await this.#access(name)
      const response = await fetch(`${url}/api/v1/${route}`, {
        ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        signal: AbortSignal.timeout(60_000),
      })
      const answer = (await response.json()) as T & { error?: { code: string } }
      return response.ok ? { ok: true, data: answer } : { ok: false, code: answer.error?.code ?? 'E_UNREACHABLE' }
    } catch {
      return { ok: false, code: 'E_UNREACHABLE' }
    }
  }

  async end(name: string): Promise<number | null> {
    return (await this.#running.get(name)!.stop()).code
  }

  /** Stops the node. @returns its log */
  async logOf(name: string): Promise<string> {
    return (await this.#running.get(name)!.stop()).stderr
  }

  async kill(name: string): Promise<void> {
    process.kill(this.pid(name), 'SIGKILL')
    await this.#running.get(name)!.end
  }

  #access(name: string): Promise<string[]> {
    const read = async (file: string) => (await readFile(this.stage.path(name, file), 'utf8')).trim()
    return Promise.all(['api', 'api.token'].map(read))
  }

  #others(name: string): string[] {
    const others = [...this.#ports].filter(([other]) => other !== name)
    return others.map(([other, port]) => address(this.#wires.get(other)?.port ?? port))
  }

  status(name: string): Promise<StatusDocument | undefined> {
    return document<StatusDocument>(this.stage.path(name), 'status')
  }

  async chain(name: string): Promise<ChainSummary | undefined> {
    return ((await this.status(name))?.chain ?? undefined) as ChainSummary | undefined
  }

  /** Waits until each of these has got so far. */
  async reach(height: number, names: readonly string[], timeoutMs?: number): Promise<void> {
    const until = (name: string) =>
      eventually(
        `${name} at epoch ${height}`,
        async () => ((await this.chain(name))?.height ?? -1) >= height,
        timeoutMs,
      )
    await Promise.all(names.map(until))
  }

  /** Oldest first, all that there are up to `to`. */
  epochs(name: string, to: number): Promise<EpochRow[]> {
    return this.#list(name, 1, to)
  }

  async #list(name: string, from: number, limit: number): Promise<EpochRow[]> {
    const text = await this.stage.did(name, ['epoch', 'ls', '--from', String(from), '--limit', String(limit), '--json'])
    return text
      .trim()
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as EpochRow)
  }
}

function address(port: number): string {
  return `/ip4/127.0.0.1/tcp/${port}`
}
