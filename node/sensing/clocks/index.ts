// What other features may import from this one.
export { clocks } from './feature.ts'
export type { ClockRow } from './types.ts'
