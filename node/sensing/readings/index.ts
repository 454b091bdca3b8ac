// What other features may import from this one.
export { readings } from './feature.ts'
export type { Recorder } from './types.ts'
