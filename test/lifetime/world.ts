import { Calendar } from '../helpers/time/calendar.ts'
import { BIN } from '../helpers/kairos.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { document, eventually, type Stage } from '../helpers/processes.ts'
import { SCALED } from '../simulation/world/aged.ts'
import { editedProgram } from './program.ts'

export const FOUNDERS = ['alpha', 'beta', 'gamma']
export const KEPT_EPOCHS = 8
export type Role = 'full' | 'light' | 'witness' | 'relay'

/** Something that the product has promised, and the day until which it must hold. */
interface Promised {
  what: string
  until: number
  check: () => Promise<unknown>
}

/** Three operators whose nodes run in processes of their own, under one calendar. Every light node is a sensor. */
export class World {
  readonly mesh: Operators
  readonly stage: Stage
  readonly calendar: Calendar
  readonly nodes = new Map(FOUNDERS.map((name) => [name, { cell: name, role: 'full' as Role }]))
  readonly awake = new Set<string>()
  readonly promised: Promised[] = []
  /** Removed nodes whose directories still exist. */
  readonly revoked: string[] = []
  readonly #bin: string
  #count = 0

  private constructor(mesh: Operators, bin: string) {
    this.mesh = mesh
    this.stage = mesh.stage
    this.calendar = new Calendar(mesh.stage)
    this.#bin = bin
  }

  static async open(): Promise<World> {
    const bin = await editedProgram('lifetime', SCALED)
    return new World(await Operators.open(), bin)
  }

  unique(prefix: string): string {
    return `${prefix}-${++this.#count}`
  }

  /** The members of a role that have joined, oldest first. */
  joined(role: Role): string[] {
    return [...this.nodes].flatMap(([name, node]) => (node.role === role && !FOUNDERS.includes(name) ? name : []))
  }

  async did(name: string, ...args: string[]): Promise<string> {
    return (await this.stage.did(name, args)).trim()
  }

  /** Runs a command that reads the date itself. */
  typed(name: string, ...args: string[]): Promise<string> {
    return this.stage.did(name, args, { bin: BIN, env: this.calendar.envOf(name) })
  }

  ask<T = any>(name: string, route: string): Promise<T | undefined> {
    return document<T>(this.stage.path(name), route)
  }

  async start(...names: string[]): Promise<void> {
    for (const name of names) {
      const signal =
        this.nodes.get(name)!.role === 'light' ? { KAIROS_MASTER_TAU_MAX: '1' } : { KAIROS_SIGNAL_SOURCE: 'none' }
      const env = { ...this.calendar.envOf(name), ...signal, KAIROS_MESH_KEEP_EPOCHS: String(KEPT_EPOCHS) }
      await this.mesh.runApart(name, env, this.#bin)
      this.awake.add(name)
    }
  }

  async stop(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => (this.awake.delete(name), this.mesh.end(name))))
  }

  /** Moves all clocks on. The nodes must confirm a leap of over a week among themselves. */
  async pass(days: number): Promise<void> {
    this.calendar.pass(days)
    await this.untilTrusted()
  }

  async untilTrusted(): Promise<void> {
    for (const name of this.awake) await this.calendar.shownBy(name)
    for (const name of this.awake)
      await eventually(`${name} trusts its clock`, async () => {
        const time = await this.ask(name, 'time')
        return time?.jumpMs === 0 && time.behindMs === 0
      })
  }

  async height(): Promise<number> {
    return (await this.mesh.chain('alpha'))!.height
  }

  /** Waits until the full nodes have pruned the present epoch. */
  async untilPruned(): Promise<void> {
    await this.mesh.reach((await this.height()) + KEPT_EPOCHS + 3, ['alpha', 'beta'])
  }

  promise(what: string, days: number, check: Promised['check']): void {
    const { today } = this.calendar
    this.promised.push({ what: `${what}, as promised on day ${today}`, until: today + days, check })
  }
}

/** Repeats a check until it throws no more, and fails with its last error. */
export async function settles(what: string, check: () => Promise<unknown>): Promise<void> {
  let last: Error | undefined
  const look = () =>
    check().then(
      () => true,
      (error) => void (last = error),
    )
  await eventually(what, look).catch((error) => Promise.reject(new Error(`${error.message}\n${last?.message}`)))
}
