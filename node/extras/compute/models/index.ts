// What other features may import from this one.
export { models } from './feature.ts'
export { watchProcess } from './engines/engine.ts'
export { showModel } from './routes.ts'
export type { Model } from './types.ts'
