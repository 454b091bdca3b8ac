import type { FileAttributes } from './types.ts'

/** @returns the form in which `FileAttributes` has a time */
export function formatSeconds(seconds: bigint, nanoseconds: number | bigint = 0): string {
  const all = seconds * 1_000_000_000n + BigInt(nanoseconds)
  const digits = String(all < 0 ? -all : all).padStart(10, '0')
  return `${all < 0 ? '-' : ''}${digits.slice(0, -9)}.${digits.slice(-9)}`
}

/** Returns the stored attributes as people read them. A time that no calendar has stays a number. */
export function describeAttributes({ mode, mtime }: FileAttributes): [label: string, text: string][] {
  const date = new Date(1000 * Math.floor(Number(mtime)))
  const time = Number.isNaN(date.getTime()) ? mtime : date.toISOString().replace('.000Z', 'Z')
  const all = Object.entries({ mode: mode?.toString(8).padStart(4, '0'), modified: time })
  return all.filter((pair): pair is [string, string] => pair[1] !== undefined)
}
