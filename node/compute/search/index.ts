// What other features may import from this one.
export { findContent, type Hit } from './routes.ts'
