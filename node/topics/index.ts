// What other features may import from this one.
export { topics } from './feature.ts'
export type { Message, Publication, Topics } from './types.ts'
