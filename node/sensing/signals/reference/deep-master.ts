import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import type { SignalComparison } from '../routes.ts'

const MINUTE_MS = 60_000
const MINUTES = 60

const minute = z.object({ number: z.int(), slots: z.int().min(1), sum: z.number(), locked: z.int() })
const savedCodec = defineCodec(
  'saved hour',
  8192,
  z.object({ signal: z.string(), minutes: z.array(minute).max(MINUTES) }),
)

/** Remembers how far a site was in step during the last hour. It averages |T|, because an angle does not last that long. */
export class DeepMaster {
  #state: ReturnType<typeof savedCodec.decode> = { signal: '', minutes: [] }

  add(signal: string, nowMs: number, inStep: number, isLocked: boolean): void {
    const [minutes, number] = [this.#listMinutes(signal, nowMs), Math.floor(nowMs / MINUTE_MS)]
    const last = minutes.at(-1)?.number === number ? minutes.pop()! : { slots: 0, sum: 0, locked: 0 }
    minutes.push({ number, slots: last.slots + 1, sum: last.sum + inStep, locked: last.locked + Number(isLocked) })
    this.#state = { signal, minutes }
  }

  describe(signal: string, nowMs: number, slotS: number): SignalComparison['deepMaster'] {
    const minutes = this.#listMinutes(signal, nowMs)
    if (minutes.length === 0) return undefined
    const total = (field: 'slots' | 'sum' | 'locked'): number => minutes.reduce((sum, one) => sum + one[field], 0)
    return {
      value: total('sum') / total('slots'),
      lockedShare: total('locked') / total('slots'),
      spanS: Math.min(60 * MINUTES, total('slots') * slotS),
      minutes: minutes.map(({ number, sum, slots }) => [number * MINUTE_MS, sum / slots]),
    }
  }

  save(): Uint8Array {
    return savedCodec.encode(this.#state)
  }

  resume(bytes: Uint8Array): void {
    try {
      this.#state = savedCodec.decode(bytes)
    } catch {
      // The hour is gathered anew.
    }
  }

  #listMinutes(signal: string, nowMs: number): z.output<typeof minute>[] {
    const now = Math.floor(nowMs / MINUTE_MS)
    return signal === this.#state.signal
      ? this.#state.minutes.filter(({ number }) => number <= now && number > now - MINUTES)
      : []
  }
}
