import type { NodeContext } from '../../../base/host/node-context.ts'
import { measureDisk } from '../../../base/system/disk-space.ts'
import type { SlotEvent } from '../../../sensing/signals/index.ts'
import { slug } from './tracker.ts'
import { SIGNAL_PREFIX, type SeriesSet } from './series.ts'

const MAX_AGE_MS = 30 * 86_400_000
const MAX_AHEAD_MS = 60_000

/** Series that are the rates of counters, per minute. */
const RATES = [
  { name: 'refusals', metric: 'kairos_peers_refused_total' },
  { name: 'wrong-tokens', metric: 'kairos_api_requests_total', status: '401' },
]
/** Series that are the means of histograms, in seconds. */
const DURATIONS = [
  { name: 'sync-time', metric: 'kairos_cell_log_flush_duration_seconds' },
  { name: 'finality-time', metric: 'kairos_mesh_finality_duration_seconds' },
]

/** Feeds the series with the node's own behaviour, its coherence, its disk use and the slots of signals. */
export class Readings {
  /** The sizes of `disk` and `filesystem`. */
  readonly limits = new Map<string, number>()
  bans = 0
  readonly #node: NodeContext
  readonly #series: SeriesSet
  readonly #stepMs: number
  readonly #totals = new Map<string, number>()

  constructor(node: NodeContext, series: SeriesSet, stepMs: number) {
    this.#node = node
    this.#series = series
    this.#stepMs = stepMs
  }

  /** A slot counts at its own time. That of a replayed recording, whose times are not today's, counts when it arrives. */
  takeSlot({ signal, peerId, isOwn, slot, slotUs }: SlotEvent): void {
    const { membership, clock } = this.#node
    const site = isOwn ? '' : `@${slug(membership.member(peerId)?.name || peerId)}`
    const [nowMs, slotMs] = [clock.now(), slotUs / 1000]
    const middleMs = (slot.number + 0.5) * slotMs
    const name = SIGNAL_PREFIX + signal + site
    if (middleMs > nowMs - MAX_AGE_MS - 2 * slotMs && middleMs < nowMs + MAX_AHEAD_MS + slotMs)
      this.#series.add(name, middleMs, slot.value, Math.max(this.#stepMs, slotMs))
    else if (signal === 'default') this.#series.add(name, nowMs, slot.value)
  }

  async sampleNode(): Promise<void> {
    const { cell, clock, pool, coherence } = this.#node
    const add = (name: string, value: number): void => this.#series.add(name, clock.now(), value)
    const minutes = this.#growth('time', performance.now()) / 60_000
    for (const { name, metric, status } of RATES) {
      const values = (await this.#valuesOf(metric)).filter(({ labels }) => labels['status'] === status)
      add(
        name,
        this.#growth(
          name,
          values.reduce((sum, { value }) => sum + value, 0),
        ) / minutes,
      )
    }
    add('bans', this.#growth('bans', this.bans) / minutes)
    for (const { name, metric } of DURATIONS) {
      const values = await this.#valuesOf(metric)
      const part = (suffix: string): number =>
        this.#growth(
          name + suffix,
          values.find((one) => Reflect.get(one, 'metricName') === metric + suffix)?.value ?? 0,
        )
      add(name, part('_sum') / part('_count'))
    }
    if (cell !== undefined) add('apply-lag', Math.max(0, cell.status.commitIndex - cell.status.appliedIndex))
    const { t } = coherence.engine.own
    if (coherence.isLive) add('own-coherence', t.re ** 2 + t.im ** 2)
    const { weightReporting, magnitudeSquared, isUnknown } = pool.global()
    if (weightReporting > 0 && !isUnknown) add('coherence', magnitudeSquared)
  }

  async sampleDisk(): Promise<void> {
    const { content, paths, clock, pins } = this.#node
    const add = (name: string, used: number, limit: number): void => {
      this.limits.set(name, limit)
      this.#series.add(name, clock.now(), used)
    }
    const disk = await measureDisk(paths.data)
    add('filesystem', disk.used, disk.used + disk.free)
    if (pins === undefined) return
    // Other blocks are removed when their room is needed, so they cannot fill the store.
    const [{ usedBytes, quotaBytes }, { uses }] = [await content.usage(), await content.repo.stat()]
    add(
      'disk',
      uses === undefined ? usedBytes : uses.pinBytes + (uses.epochBudgetBytes === null ? uses.epochBytes : 0),
      quotaBytes,
    )
  }

  async #valuesOf(metric: string) {
    return (await this.#node.metrics.registry.getSingleMetric(metric)?.get())?.values ?? []
  }

  /** @returns NaN, which is a gap, the first time */
  #growth(key: string, total: number): number {
    const growth = total - (this.#totals.get(key) ?? NaN)
    this.#totals.set(key, total)
    return growth
  }
}
