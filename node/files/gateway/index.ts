// What other features may import from this one.
export { gateway } from './feature.ts'
export type { FunctionPort } from './functions.ts'
