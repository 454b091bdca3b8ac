// What other features may import from this one.
export { rollups } from './feature.ts'
