// What other features may import from this one.
export { findOrigins, requireOrigin } from './origins.ts'
export type { PublicOrigin } from './types.ts'
