import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { EpochRow } from '../../../node/app/start/operations.ts'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { FourSites, LAGS, type SiteName } from '../../helpers/sensing/four-sites.ts'
import { BACKLOG_S, type Wave } from '../../helpers/sensing/pushed-waves.ts'
import { driftingMains, largeMesh as virtualMesh } from '../../helpers/sensing/virtual-grid.ts'
import { usageOf } from '../chain/scale-fed.ts'
import { quantile, type Figure } from '../figure.ts'
import type { Recording } from './recording.ts'

/** It spans the pause of a quiet chain. */
const STEADY_S = Number(process.env['BENCH_STEADY_S'] ?? 90)
/** The frequency falls, stays low and returns, each for this long. */
const RAMP_S = 10
/** The frequency of an epoch describes 20 slots, so the chain is quiet again after this long. */
const SETTLE_S = 22
/** A site notices within this time that its signal is no rhythm any more. */
const ONSET_S = 15
const NOISE_S = 20
const CELLS = 64
/** A signed heartbeat with the frames of gossip. A site may get it from both of its full nodes, and send it to one. */
const HEARTBEAT_BYTES = 3 * 260
/** A validator's key, signature and extension in an epoch. */
const SIGNATURE_BYTES = 120

const now = (): number => Date.now() / 1000

/** Plays a recording at all sites. Its events lie at Unix times that are set while it plays. */
class Grid {
  fallAt = Infinity
  islandAt = Infinity
  noiseAt = Infinity
  readonly #recording: Recording
  #origin: number | undefined

  constructor(recording: Recording) {
    if (recording.seconds < BACKLOG_S + STEADY_S + 150) throw new Error('the recording is too short')
    this.#recording = recording
  }

  /** The site east is the island. All sites but beta hear the same noise. */
  readonly waveOf =
    (name: SiteName): Wave =>
    (time) => {
      if (time >= this.noiseAt) return 600 * (mulberry32(Math.round(400 * time) + (name === 'beta' ? 1e6 : 0))() - 0.5)
      const ahead = (name === 'east' ? 0.15 * Math.max(0, time - this.islandAt) : 0) - LAGS[name] / 360
      return this.#recording.voltsAt(this.#placeOf(time) + ahead / 50)
    }

  meanHz(from: number, to: number): number {
    const [first, last] = [from, to].map((time) => this.#recording.cyclesAt(this.#placeOf(time)))
    return (last! - first!) / (to - from)
  }

  #placeOf(time: number): number {
    const ramp = (after: number): number => Math.max(0, time - this.fallAt - after * RAMP_S) ** 2 / (2 * RAMP_S)
    const lostCycles = 0.2 * (ramp(0) - ramp(1) - ramp(2) + ramp(3))
    return time - (this.#origin ??= time - 2) - lostCycles / 50
  }
}

async function withSites(
  recording: Recording,
  isLarge: boolean,
  measure: (sites: FourSites, grid: Grid) => Promise<Figure[]>,
): Promise<Figure[]> {
  const [sites, grid] = [await FourSites.open({ isLarge, isApart: true }), new Grid(recording)]
  try {
    await sites.start(grid.waveOf)
    await sites.allLocked()
    return await measure(sites, grid)
  } finally {
    await sites.close()
  }
}

async function secondsToName(sites: FourSites, grid: Grid): Promise<number> {
  grid.islandAt = now()
  await sites.epochThat('names the island', ({ dissent }) => dissent?.named[0]?.isIsland === true)
  return now() - grid.islandAt
}

const timeOf = ({ time }: Pick<EpochRow, 'time'>): number => Date.parse(time) / 1000

/** An epoch holds until the next one. */
function lockedPercent(epochs: readonly EpochRow[], from: number, to: number): number {
  const held = epochs.map((epoch, at) => {
    const end = at + 1 < epochs.length ? timeOf(epochs[at + 1]!) : Infinity
    return epoch.collapsed ? Math.max(0, Math.min(to, end) - Math.max(from, timeOf(epoch))) : 0
  })
  return (100 * held.reduce((sum, seconds) => sum + seconds, 0)) / (to - from)
}

/** Takes the pauses that end within the span, so that its ends cut none. */
export function epochsADay(epochs: readonly EpochRow[], from: number, to: number): number {
  const times = epochs.map(timeOf)
  const [first, last] = [from, to].map((end) => times.findLastIndex((time) => time <= end))
  return (86_400 * (last! - first!)) / (times[last!]! - times[first!]!)
}

export function smallMesh(recording: Recording): Promise<Figure[]> {
  return withSites(recording, false, async (sites, grid) => {
    const steadyAt = now()
    await delay(1000 * STEADY_S)
    grid.fallAt = now()
    await delay(1000 * (3 * RAMP_S + SETTLE_S))
    const islandS = await secondsToName(sites, grid)
    grid.noiseAt = now()
    await delay(1000 * (ONSET_S + NOISE_S))
    const epochs = await sites.mesh.epochs('alpha', 1000)
    const errors = epochs.flatMap(({ frequency }) => {
      if (frequency === undefined) return []
      const [from, to] = [frequency.from, frequency.to].map((time) => timeOf({ time }))
      return to! < grid.noiseAt - 1 ? 1000 * Math.abs(frequency.hz - grid.meanHz(from!, to!)) : []
    })
    const share = (what: string, from: number, to: number, target: string): Figure => {
      return { name: `time with a signed lock, ${what}`, value: lockedPercent(epochs, from, to), unit: '%', target }
    }
    const aDay = epochsADay(epochs, steadyAt + 5, grid.fallAt)
    return [
      share('in normal operation', steadyAt, grid.fallAt, '≥ 99.5'),
      share('in a common fall of 0.2 Hz', grid.fallAt, grid.islandAt, '≥ 99.5'),
      share('on noise with liars', grid.noiseAt + ONSET_S, now(), '≤ 0'),
      { name: 'an island of 0.15 Hz until an epoch names it, small mesh', value: islandS, unit: 's', target: '≤ 12' },
      { name: 'error of the agreed frequency, p99', value: quantile(errors, 0.99), unit: 'mHz', target: '≤ 1' },
      { name: 'epochs with a frequency', value: errors.length, unit: 'epochs', isDetail: true },
      { name: 'epochs a day on steady mains', value: aDay, unit: 'epochs', target: '≤ 1500' },
    ]
  })
}

export function largeMesh(recording: Recording): Promise<Figure[]> {
  return withSites(recording, true, async (sites, grid) => {
    // By then the site has closed its spare connections.
    await delay(400 * STEADY_S)
    const [first, began] = [await usageOf(sites.mesh.stage.path('west')), now()]
    await delay(500 * STEADY_S)
    const { sockets } = await usageOf(sites.mesh.stage.path('west'))
    // The sensor's pushes are no traffic of the mesh.
    const { host } = new URL(await readFile(sites.mesh.stage.path('west', 'api'), 'utf8'))
    const peers = [...sockets].filter(([name]) => !name.startsWith(`${host},`))
    const bytes = peers.reduce((sum, [name, count]) => sum + count - (first.sockets.get(name) ?? 0), 0)
    const measured = bytes / (now() - began) / 1000
    const islandS = await secondsToName(sites, grid)
    const among = measured + trafficOfMoreCells()
    return [
      { name: 'an island of 0.15 Hz until an epoch names it, large mesh', value: islandS, unit: 's', target: '≤ 30' },
      { name: 'traffic of a site in a large mesh of two cells, on a quiet chain', value: measured, unit: 'kB/s' },
      { name: 'traffic of a site among 10,000, on a quiet chain, derived', value: among, unit: 'kB/s', target: '≤ 10' },
    ]
  })
}

/** A site's traffic depends on the number of cells, and not on that of their sites. Phases and heartbeats come every 10 s. */
function trafficOfMoreCells(): number {
  const mains = driftingMains(mulberry32(1))
  const [few, many] = [2, CELLS].map((cells) => {
    const mesh = virtualMesh({ random: mulberry32(1), cells, sitesOfCell: 2, gridOf: () => mains })
    mesh.roundAt(40)
    return mesh.answer(0, 0).length
  })
  return ((many! - few!) / 10 + (CELLS - 2) * (HEARTBEAT_BYTES / 10 + SIGNATURE_BYTES / 60)) / 1000
}
