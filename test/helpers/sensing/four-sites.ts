import type { EpochDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../processes.ts'
import { editedProgram } from '../../lifetime/program.ts'
import { limit } from '../../simulation/world/aged.ts'
import { PushedWaves, type Wave } from './pushed-waves.ts'

/** The lag of each site in degrees. The full nodes alpha and beta have a cell each, and the light nodes belong to alpha. */
export const LAGS = { alpha: 0, beta: 120, east: 10, west: -120 }
export type SiteName = keyof typeof LAGS
const NAMES = Object.keys(LAGS) as SiteName[]

interface FourSitesInit {
  /** The nodes run a program for which a mesh of four is large. */
  isLarge?: boolean
  /** Each node has a process of its own, as those of a large mesh always do. */
  isApart?: boolean
  /** The rights to which west is limited. */
  allow?: string[]
  env?: NodeJS.ProcessEnv
}

/** Four real sites of equal weight, in a new mesh with the default pace. */
export class FourSites {
  readonly mesh: Operators
  readonly sensors: PushedWaves
  readonly #init: FourSitesInit
  readonly #bin: string | undefined

  private constructor(mesh: Operators, init: FourSitesInit, bin: string | undefined) {
    this.#bin = bin
    this.mesh = mesh
    this.sensors = new PushedWaves(mesh.stage)
    this.#init = init
  }

  static async open(init: FourSitesInit = {}): Promise<FourSites> {
    const edit = limit('node/sensing/coherence/summaries/mesh-size.ts', 'MAX_SMALL_MESH', 3)
    const bin = init.isLarge ? await editedProgram('large-mesh', [edit]) : undefined
    return new FourSites(await Operators.open(), init, bin)
  }

  async start(waveOf: (name: SiteName) => Wave, flags: string[] = []): Promise<void> {
    const { mesh } = this
    await mesh.found(['alpha', 'beta'], 1000, ['alpha=3'], '--idle-epoch', '60s')
    await Promise.all([this.run('alpha'), this.run('beta')])
    await mesh.join('east', 'alpha', 'light')
    await mesh.join('west', 'alpha', 'light', ...(this.#init.allow ?? []).flatMap((right) => ['--allow', right]))
    await Promise.all([this.run('east'), this.run('west')])
    await this.sensors.start(Object.fromEntries(NAMES.map((name) => [name, waveOf(name)])), flags)
  }

  run(name: SiteName): Promise<void> {
    const { isLarge, isApart, env } = this.#init
    const settings = { KAIROS_SIGNAL_SOURCE: 'none', ...env }
    return isLarge || isApart ? this.mesh.runApart(name, settings, this.#bin) : this.mesh.run(name, settings)
  }

  epochThat(what: string, holds: (epoch: EpochDocument) => boolean): Promise<EpochDocument> {
    let latest: unknown
    const look = async () => {
      const answer = (latest = await this.mesh.call<EpochDocument>('alpha', 'epochs/show'))
      return answer.ok && holds(answer.data) && answer.data
    }
    return eventually(`an epoch that ${what}`, look, LONGEST_START_MS).catch((error: Error) => {
      throw new Error(`${error.message}; the latest is ${JSON.stringify(latest)}`, { cause: error })
    })
  }

  allLocked(): Promise<EpochDocument> {
    return this.epochThat(
      'counts and locks all sites',
      ({ reports, decision, frequency }) =>
        reports === NAMES.length && decision?.agreeing === 1 && frequency !== undefined,
    )
  }

  async close(): Promise<void> {
    await this.sensors.stop()
    await this.mesh.close()
  }
}
