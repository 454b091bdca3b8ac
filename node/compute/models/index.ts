// What other features may import from this one.
export { models } from './feature.ts'
