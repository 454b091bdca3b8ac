// What other features may import from this one.
export { https } from './feature.ts'
export { findOrigins, publicUrlOf, requireOrigin } from './origins.ts'
export type { PublicOrigin } from './types.ts'
