// What other features may import from this one.
export { sharedContent } from './feature.ts'
