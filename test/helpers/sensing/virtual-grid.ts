import { agreementOf } from '../../../consensus/chain/sites.ts'
import { quantise } from '../../../node/sensing/phase/global/quantise.ts'
import type { MeshReading } from '../../../node/sensing/coherence/index.ts'
import { packOthers, unpackOthers } from '../../../node/sensing/signals/reference/packing.ts'
import { readingOf } from '../../../node/sensing/signals/reference/rules.ts'
import { MeshView } from '../../../node/sensing/signals/reference/view.ts'
import { SlotSeries, type Feed } from '../../../node/sensing/signals/sites.ts'
import { othersCodec, signalsCodec, type Slot } from '../../../protocols/signals/index.ts'
import { START_S } from './signal-sites.ts'

export const SHAPE = { omega: 2 * Math.PI * 50, slotUs: 1e6 }

/** The phase in cycles beyond those of 50 Hz, by the number of the slot. */
export type Grid = (slot: number) => number

function normal(random: () => number): number {
  return Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random())
}

/** Mains as recordings show it: about 20 mHz off, wandering by some 20 mHz more within minutes. */
export function driftingMains(random: () => number, slots = 1000): Grid {
  const offset = 0.021 * Math.sign(random() - 0.5)
  const phases = [random()]
  for (let at = 1, hertz = 0, trend = 0; at < slots; at++) {
    trend = 0.8 * trend + 0.0005 * normal(random)
    hertz = 0.99 * hertz + trend
    phases.push(phases.at(-1)! + offset + hertz)
  }
  return (slot) => phases[slot]!
}

/** From the slot `from` on, the frequency moves by `hertz` within `rampS`. */
export function shifted(grid: Grid, from: number, hertz: number, rampS = 0): Grid {
  return (slot) => {
    const since = Math.max(0, slot - from)
    return grid(slot) + hertz * (since < rampS ? (since * since) / (2 * rampS) : since - rampS / 2)
  }
}

export function slotAt(slot: number, cycles: number): Slot {
  const angle = 2 * Math.PI * cycles
  return { number: START_S + slot, re: Math.cos(angle), im: Math.sin(angle), value: 325, boundMs: 0.2 }
}

/** The chain's verdict on sites of equal weight, each of which reports the mean of its two windows. */
function verdictOf(values: readonly number[]): { isLocked: boolean; dissenters: number[] } {
  const reports = values.map((t) => ({ weight: 1, re: quantise(t), im: 0 }))
  const { agreeing, collapsed } = agreementOf(reports, quantise(0.95), reports.length)
  return { isLocked: collapsed, dissenters: reports.flatMap((report, at) => (agreeing.includes(report) ? [] : at)) }
}

const syncOf = ({ emissary, master }: MeshReading): number => (emissary + master) / 2

/** A site hears a grid or noise. An echo sends each listener its own slots and reports 1. A blocker sends noise and reports 0. */
export type Part = Grid | 'noise' | 'echo' | 'blocker'

interface SmallMeshInit {
  random: () => number
  parts: readonly Part[]
  /** The share of the slots that a site fails to make, and the share of the others that a listener misses. */
  loss?: number
  noiseDegrees?: number
}

/** Each site is an operator of its own, and has a constant lag of any size. */
export function smallMesh({ random, parts, loss = 0, noiseDegrees = 3 }: SmallMeshInit) {
  const lags = parts.map(() => random())
  const cells = parts.map((_, at) => ({ name: `${at}`, weight: 1 / parts.length, sites: 1, members: [] }))
  const heard = parts.map(() => parts.map(() => new SlotSeries(SHAPE)))
  const views = heard.map((all, at) => {
    const feeds = new Map(
      all.map((series, k) => [`${k}`, [{ peerId: `${k}`, series, isStalled: false, counts: true }]]),
    )
    const self = { peerId: `${at}`, cell: `${at}` }
    return new MeshView({ self, cells: () => cells, feeds: () => feeds, isLarge: () => false, now: () => 0 })
  })
  let next = 0
  function runTo(end: number): void {
    for (; next <= end; next++) {
      const made = parts.map((part, at) => {
        const cycles = typeof part === 'string' ? random() : part(next) + lags[at]!
        return random() < loss ? undefined : slotAt(next, cycles + (noiseDegrees * normal(random)) / 360)
      })
      for (const [listener, all] of heard.entries())
        for (const [speaker, series] of all.entries()) {
          const slot = made[parts[speaker] === 'echo' ? listener : speaker]
          if (slot !== undefined && (speaker === listener || random() >= loss)) series.add({ ...slot })
        }
    }
  }
  const reading = (at: number): MeshReading => readingOf(heard[at]![at]!, views[at]!.othersOf(`${at}`, SHAPE))
  return {
    runTo,
    reading,
    verdictAt(slot: number) {
      runTo(slot)
      return verdictOf(parts.map((part, at) => (part === 'echo' ? 1 : part === 'blocker' ? 0 : syncOf(reading(at)))))
    },
  }
}

interface LargeMeshInit {
  random: () => number
  cells: number
  sitesOfCell: number
  /** The full nodes of each cell. */
  members?: number
  gridOf(cell: number, site: number): Grid
  /** The newest slots that a site has not sent yet when a round begins. */
  unsentOf?(site: number): number
}

/** The full nodes' views of a large mesh. What they hand on and answer passes through the codecs. Sites lie on three phases. */
export function largeMesh({ random, cells: count, sitesOfCell, members = 1, gridOf, unsentOf }: LargeMeshInit) {
  let next = 0
  const cells = Array.from({ length: count }, (_, cell) => ({
    name: `cell-${cell}`,
    weight: 1 / count,
    sites: sitesOfCell,
    members: Array.from({ length: members }, (__, member) => `full-${cell}-${member}`),
  }))
  const sites = cells.map((_, cell) =>
    Array.from({ length: sitesOfCell }, (__, site) => ({
      peerId: `site-${cell}-${site}`,
      series: new SlotSeries(SHAPE),
      own: new SlotSeries(SHAPE),
      unsent: unsentOf?.(site) ?? 0,
      isStalled: false,
      counts: true,
      grid: gridOf(cell, site),
      lag: (site % 3) / 3 + random() / 10,
    })),
  )
  const nodes = cells.flatMap(({ name, members: peerIds }, cell) =>
    peerIds.map((peerId) => {
      const feeds = new Map<string, Feed[]>([[name, sites[cell]!]])
      const init = { cells: () => cells, feeds: () => feeds, isLarge: () => true, now: () => 1000 * next }
      return { peerId, cell, isDown: false, view: new MeshView({ ...init, self: { peerId, cell: name } }) }
    }),
  )
  function answer(cell: number, site: number): Uint8Array {
    const { view } = nodes.find((node) => node.cell === cell && !node.isDown)!
    return othersCodec.encode(packOthers(view.othersOf(sites[cell]![site]!.peerId, SHAPE)))
  }
  return {
    sites,
    nodes,
    answer,
    /** Makes the slots up to `end`, and begins a round. @returns the full nodes that spoke */
    roundAt(end: number): string[] {
      for (; next <= end; next++)
        for (const { series, own, unsent, grid, lag, isStalled } of sites.flat()) {
          if (!isStalled) own.add(slotAt(next, grid(next) + lag + (3 * normal(random)) / 360))
          const sent = own.slots.get(START_S + next - unsent)
          if (sent !== undefined) series.add(sent)
        }
      const said = nodes.flatMap(({ peerId, view, isDown }) => {
        const steady = isDown ? undefined : view.beginRound()
        return steady === undefined
          ? []
          : { peerId, data: signalsCodec.encode({ periodMs: 10_000, signals: [], steady }) }
      })
      for (const { peerId, data } of said)
        for (const { view } of nodes) view.hear(peerId, signalsCodec.decode(data).steady ?? null)
      return said.map(({ peerId }) => peerId)
    },
    t(cell: number, site: number): number {
      return syncOf(readingOf(sites[cell]![site]!.own, unpackOthers(othersCodec.decode(answer(cell, site)))))
    },
  }
}
