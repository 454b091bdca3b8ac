// What other features may import from this one.
export { topics } from './feature.ts'
