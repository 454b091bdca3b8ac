// What other features may import from this one.
export { SEALED_MAPS } from './records.ts'
