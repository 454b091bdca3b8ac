import { endpointOf } from '../keys/etcd-client.ts'
import { document, eventually, Stage, type RunningProcess } from '../processes.ts'
import { Calendar, DAY_MS } from '../time/calendar.ts'

const PROFILE = ['--profile', 'test', '-q']

/** A mesh without sensors, whose nodes run in processes of their own, each with a clock that a test can set. */
export class ClockMesh {
  readonly stage: Stage
  readonly #calendar: Calendar
  readonly #running = new Map<string, RunningProcess>()

  private constructor(stage: Stage) {
    this.stage = stage
    this.#calendar = new Calendar(stage)
  }

  /** @param flags - of `init` */
  static async found(name: string, ...flags: string[]): Promise<ClockMesh> {
    const mesh = new ClockMesh(await Stage.open())
    await mesh.did(name, 'init', '--name', name, ...PROFILE, ...flags)
    await mesh.run(name)
    return mesh
  }

  /** @param flags - of `invite` */
  async join(name: string, through: string, ...flags: string[]): Promise<void> {
    const ticket = (await this.did(through, 'invite', '-q', ...flags)).trim()
    await this.did(name, 'join', ticket, '--name', name, ...PROFILE)
    await this.run(name)
  }

  async run(name: string): Promise<void> {
    this.#running.set(name, await this.stage.runApart(name, [], { env: this.#calendar.envOf(name) }))
  }

  async stop(name: string, signal?: NodeJS.Signals): Promise<void> {
    await this.#running.get(name)!.stop(signal)
  }

  setClock(name: string, aheadMs: number): void {
    this.#calendar.setError(name, aheadMs / DAY_MS)
  }

  did(name: string, ...args: string[]): Promise<string> {
    return this.stage.did(name, args)
  }

  overview(name: string) {
    return document<any>(this.stage.path(name), 'coherence/overview')
  }

  async metrics(name: string): Promise<string> {
    const { url, token } = await endpointOf(this.stage.path(name))
    return (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })).text()
  }

  /** Waits until the screen of `kairos coherence` matches every pattern, and returns it. */
  async shows(name: string, ...patterns: RegExp[]): Promise<string> {
    let screen = ''
    const matches = async () => {
      screen = await this.did(name, 'coherence')
      return patterns.every((pattern) => pattern.test(screen)) && screen
    }
    return eventually(`${name} shows ${patterns.join(' and ')}`, matches, 180_000).catch((error) => {
      throw new Error(`${error.message}\n${screen}`)
    })
  }
}
