// What other features may import from this one.
export { findContent, queryText, type Hit } from './routes.ts'
