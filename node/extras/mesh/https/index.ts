// What other features may import from this one.
export { https } from './feature.ts'
export { publicUrlOf, requireOrigin } from './origins.ts'
