// What other features may import from this one.
export { showId, showStatus, showVersion } from './routes.ts'
export type { StatusDocument } from './schemas.ts'
