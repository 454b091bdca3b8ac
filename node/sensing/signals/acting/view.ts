import type { NodeContext } from '../../../base/host/node-context.ts'
import type { UnknownReason } from '../../phase/index.ts'
import type { Site } from '../compare.ts'
import { authorIdentities } from '../exchange.ts'
import { findUnknownReason, presentFrequency } from '../frequency.ts'
import { Oscillators } from '../oscillators/driver.ts'
import { compareGroup, groupOf, rowsOf, type Group } from '../oscillators/group.ts'
import { isSameRhythm, midpointOf, phaseAt, trimmedMidpoint, wrapped } from '../oscillators/motion.ts'
import { holdAThird, weighBy, type Heard, type Weigh } from '../oscillators/oscillator.ts'
import type { Identity } from '../oscillators/peers.ts'
import { track } from '../oscillators/tracking.ts'
import type { SignalComparison } from '../routes.ts'
import type { Signals } from '../types.ts'
import { nextBeat, type Rhythm } from './beats.ts'
import type { Lag, Source } from './follower.ts'
import { isSensorLocked, lockedSensors, type Sensor } from './sensors.ts'

export type SensorSignals = Pick<Signals, 'names' | 'compare'> & { sitesOf(name: string): Site[] }

/**
 * Joins the sensors and the oscillators of each name. This node's own part comes first. A node that has none goes by the
 * oscillators that it hears, and otherwise by the sensors.
 */
export class SignalView {
  readonly oscillators: Oscillators
  readonly #node: NodeContext
  readonly #signals: SensorSignals
  readonly #identityOf: (peerId: string) => Identity | undefined

  constructor(node: NodeContext, signals: SensorSignals, onChange: (name: string) => void) {
    this.#node = node
    this.#signals = signals
    this.#identityOf = authorIdentities(node)
    const sensorsOf = (name: string, rhythmHz: number): Pick<Heard, 'sensors' | 'hasSensors'> => ({
      sensors: this.#followed(name, rhythmHz),
      hasSensors: signals.sitesOf(name).length > 0,
    })
    this.oscillators = new Oscillators(node, { identityOf: this.#identityOf, sensorsOf, onChange })
  }

  names(): string[] {
    return [...new Set([...this.#signals.names(), ...this.oscillators.names()])].toSorted()
  }

  /** The comparison of the sensors, with a row for each oscillator. */
  compare(name: string, reference?: string): SignalComparison | undefined {
    const [sensors, group, nowS] = [this.#signals.compare(name, reference), this.#group(name), this.#nowS]
    if (group === undefined) return sensors
    const { isLocked: locked, followsSensors, motion, rhythmHz } = group
    const beat = motion && { time: 1000 * nextBeat({ motion, rhythmHz: 0 }, nowS), frequencyHz: motion.hertz }
    const oscillators = { locked, followsSensors, isOwn: group.own !== undefined, rhythmHz, nextBeat: beat ?? null }
    if (sensors === undefined) return { ...compareGroup(name, group, nowS, reference), oscillators }
    const first = this.#signals.sitesOf(name).find(({ peerId }) => peerId === sensors.sites[0]!.peerId)!
    const behind = isSameRhythm(rhythmHz, hertzOf(first)) ? track(first, nowS) : undefined
    const rows = rowsOf(group, behind, nowS, first.newest?.boundMs)
    return { ...sensors, sites: [...sensors.sites, ...rows], oscillators }
  }

  sourceOf(name: string): Source {
    let wasLocked = false
    return {
      isLocked: () => {
        if (this.#node.coherence.feed?.name === name) return undefined
        const { own, sensors, group } = this.#parts(name)
        if (own !== undefined) return (wasLocked = isSensorLocked(own, sensors, this.#weigh, wasLocked))
        return group?.isLocked ?? lockedSensors(sensors, this.#weigh).length > 0
      },
      rhythm: () => this.#rhythm(name),
      measure: () => this.#measure(name),
      lag: () => this.#lag(name),
    }
  }

  get #nowS(): number {
    return this.#node.meshTime.now() / 1000
  }

  get #weigh(): Weigh {
    return weighBy(this.#node.chain.state.operators)
  }

  #group(name: string): Group | undefined {
    const [own, heard] = [this.oscillators.own.get(name), this.oscillators.heard(name)]
    return groupOf({ self: this.#node.membership.self, own, heard, weigh: this.#weigh, nowS: this.#nowS })
  }

  #sensors(name: string): Sensor[] {
    const { self } = this.#node.membership
    return this.#signals
      .sitesOf(name)
      .map((site) => ({ ...site, cell: (site.isOwn ? self : this.#identityOf(site.peerId))?.cell ?? '' }))
  }

  #parts(name: string): { own: Sensor | undefined; sensors: Sensor[]; group: Group | undefined } {
    const sensors = this.#sensors(name)
    const own = sensors.find(({ isOwn }) => isOwn)
    const hasGroup =
      own === undefined &&
      (this.oscillators.own.has(name) || holdAThird(this.oscillators.heard(name), sensors, this.#weigh))
    return { own, sensors, group: hasGroup ? this.#group(name) : undefined }
  }

  #followed(name: string, rhythmHz: number): Heard['sensors'] {
    const alike = this.#sensors(name).filter((site) => isSameRhythm(rhythmHz, hertzOf(site)))
    return lockedSensors(alike, this.#weigh).flatMap((site) => {
      const motion = track(site, this.#nowS)
      return motion === undefined ? [] : { peerId: site.peerId, cell: site.cell, motion }
    })
  }

  #rhythm(name: string): Rhythm | undefined {
    const [{ own, sensors, group }, nowS] = [this.#parts(name), this.#nowS]
    if (own !== undefined) {
      const motion = own.isStalled ? undefined : track(own, nowS)
      return motion && { motion, rhythmHz: hertzOf(own) }
    }
    if (group !== undefined) return group.motion && { motion: group.motion, rhythmHz: group.rhythmHz }
    const [first] = lockedSensors(sensors, this.#weigh)
    const followed = first === undefined ? [] : this.#weigh(this.#followed(name, hertzOf(first)))
    if (followed.length === 0) return undefined
    return { motion: midpointOf(followed, nowS, phaseAt(followed[0]!.motion, nowS)), rhythmHz: hertzOf(first!) }
  }

  #measure(name: string): number | UnknownReason | undefined {
    const { own, sensors, group } = this.#parts(name)
    if (group !== undefined) return undefined
    const sites = (own ? [own] : lockedSensors(sensors, this.#weigh)).filter(
      ({ isStalled, newest }) => !isStalled && newest?.track,
    )
    const measured = sites.flatMap((site) => presentFrequency(site)?.hz ?? [])
    if (measured.length === 0) return sites[0] && findUnknownReason(sites[0])
    // Without an own sensor, the rhythm has the frequency, because it weighs the sites.
    return own && measured[0]
  }

  #lag(name: string): Lag | undefined {
    const { lagTurns, rhythmHz = 1 } = this.oscillators.own.get(name) ?? {}
    if (lagTurns !== undefined) return { degrees: 360 * lagTurns, ms: (1000 * lagTurns) / rhythmHz }
    const comparison = this.#signals.compare(name)
    if (!comparison?.rhythmHz || comparison.sites[0]!.peerId !== this.#node.membership.self.peerId) return undefined
    // The rows say how far the others are behind this node.
    const behind = comparison.sites.flatMap(({ lag, locked }) => (lag !== null && locked ? -lag.degrees / 360 : []))
    if (behind.length === 0) return undefined
    const around = behind.map((turns) => ({ value: wrapped(turns - behind[0]!), weight: 1 }))
    const turns = wrapped(behind[0]! + trimmedMidpoint(around))
    return { degrees: 360 * turns, ms: (1000 * turns) / comparison.rhythmHz }
  }
}

function hertzOf({ omega }: Site): number {
  return (omega ?? 0) / (2 * Math.PI)
}
