// What other features may import from this one.
export { showId, showStatus } from './routes.ts'
