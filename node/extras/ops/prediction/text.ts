/** A twelfth of a mean year. */
export const MONTH_MS = 2_629_746_000

/** Shows enough digits to tell values apart that lie within `spread` of each other. */
export function numberText(value: number, spread: number): string {
  const extra = spread > 0 && value !== 0 ? Math.floor(Math.log10(Math.abs(value) / spread)) + 2 : 0
  return String(Number(value.toPrecision(Math.min(15, Math.max(3, extra)))))
}

/** @returns for example `90 s`, `1 h`, `2.5 days` or `3 months` */
export function spanText(ms: number): string {
  if (ms > 0 && ms % MONTH_MS === 0) return ms === MONTH_MS ? '1 month' : `${ms / MONTH_MS} months`
  const units = [
    [172_800_000, 86_400_000, 'days'],
    [3_600_000, 3_600_000, 'h'],
    [120_000, 60_000, 'min'],
  ] as const
  const [, size, unit] = units.find(([from]) => ms >= from) ?? [0, 1000, 's']
  return `${Number((ms / size).toPrecision(3))} ${unit}`
}
