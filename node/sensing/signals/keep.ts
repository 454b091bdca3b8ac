import { CodedError } from '../../../protocols/shared/errors.ts'
import { requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { requireOtherCell } from '../../mesh/membership/index.ts'
import { LAST_US } from '../../../protocols/readings/limits.ts'
import type { SignalSettings } from './routes.ts'
import type { Admit } from './inputs/selection.ts'
import { shapeOf } from './settings.ts'
import { readings, type Recorder } from './optional.ts'

/** If the clock goes back by more than this, the times follow it. */
const SET_BACK_US = 2e6

/** Passes the readings of a kept signal on to its recorder. All times are Unix seconds. */
export class ReadingWriter {
  readonly recorder: Recorder
  readonly admit: Admit | undefined
  readonly #delayUs: number
  readonly #isPushed: boolean
  #lastUs = 0
  /** The series that have a reading at that time. */
  readonly #lastSeries = new Set<string | undefined>()

  constructor(recorder: Recorder, { delayMs = 0, push = false, series = false }: SignalSettings) {
    this.recorder = recorder
    this.admit = series ? (name) => recorder.admit(name) : undefined
    this.#delayUs = Math.round(1000 * delayMs)
    this.#isPushed = push
  }

  /** The wrong clock may be this node's, so a reading from the future is kept unless its sender can be told. */
  takesFuture(stamp: number): boolean {
    return !this.#isPushed && stamp * 1e6 <= LAST_US
  }

  /** A stamp is kept without the present offset to mesh time, so that a batch that is sent again has the same times. */
  addStamped(stamp: number, value: number, series?: string): void {
    this.recorder.add(Math.max(0, Math.round(stamp * 1e6) - this.#delayUs), value, false, series)
  }

  /** Each such reading of a series gets a microsecond of its own, because equal values at one time would count as one. */
  addUnstamped(time: number, value: number, series?: string): void {
    const timeUs = Math.max(0, Math.round(time * 1e6))
    const isNewTime = timeUs > this.#lastUs || timeUs < this.#lastUs - SET_BACK_US
    if (isNewTime || this.#lastSeries.has(series)) {
      this.#lastUs = isNewTime ? timeUs : this.#lastUs + 1
      this.#lastSeries.clear()
    }
    this.#lastSeries.add(series)
    this.recorder.add(this.#lastUs, value, true, series)
  }
}

/** @returns undefined for a signal whose readings are not kept */
export async function readingWriterOf(node: NodeContext, settings: SignalSettings): Promise<ReadingWriter | undefined> {
  const { name: signal, keepS, rhythmHz = null, phases = false, with: hosts = [] } = settings
  if (keepS === undefined) return undefined
  const terms = {
    signal,
    rhythmHz,
    slotS: shapeOf(settings).slotUs / 1e6,
    phases,
    keepS,
    hosts: [...new Set(hosts)],
    ...(settings.series === true && { hasSeries: true as const }),
  }
  return new ReadingWriter(await (await node.load(readings)).keep(terms, settings.times === 'utc'), settings)
}

export function checkHosts(node: NodeContext, { keepS, with: hosts = [] }: SignalSettings): void {
  if (hosts.length === 0) return
  if (keepS === undefined)
    throw new CodedError('E_INVALID_INPUT', 'only kept readings can be copied to another cell', { hint: 'give --keep' })
  requireRight(node.membership.self.allow, ['pin.host'])
  for (const host of hosts) requireOtherCell(node, host)
}
