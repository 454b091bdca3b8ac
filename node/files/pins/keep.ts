import { parseDuration } from '../../base/config/units.ts'

/** Reads the value of `--keep`. @returns null for `all`, and undefined for a text that is no rule */
export function parseKeep(text: string): { versions: number } | { ms: number } | null | undefined {
  if (text === 'all') return null
  if (/^[\d.]+$/.test(text)) return /^[1-9]\d{0,8}$/.test(text) ? { versions: Number(text) } : undefined
  const ms = Math.round((parseDuration(text) ?? NaN) * 1000)
  return ms > 0 && ms < 2 ** 42 ? { ms } : undefined
}
