import { spanText } from './span-text.ts'

/** Writes a positive duration with two or three significant digits. */
export function msText(ms: number): string {
  if (ms >= 120_000) return spanText(ms)
  if (ms >= 1000) return `${Number((ms / 1000).toPrecision(3))} s`
  return `${Number(ms.toFixed(ms < 0.1 ? 3 : ms < 1 ? 2 : ms < 100 ? 1 : 0))} ms`
}

export function aheadOrBehind(ms: number): string {
  return `${msText(Math.abs(ms))} ${ms < 0 ? 'behind' : 'ahead'}`
}

/** ISO 8601 with microseconds. */
export function preciseIso(ms: number): string {
  const whole = Math.floor(ms)
  return new Date(whole).toISOString().replace('Z', `${String(Math.floor((ms - whole) * 1000)).padStart(3, '0')}Z`)
}

export function summaryText({ state, boundMs }: { state: string; boundMs: number }): string {
  return Number.isFinite(boundMs) ? `${state}, ± ${msText(boundMs)}` : `${state}, no bound yet`
}
