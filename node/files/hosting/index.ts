// What other features may import from this one.
export { copiesOf } from './copies.ts'
export { hosting } from './feature.ts'
