// What other features may import from this one.
export { handInAll, listUnknown } from './losses.ts'
