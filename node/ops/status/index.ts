// What other features may import from this one.
export { examineOwnFiles } from './doctor/examine.ts'
export { showId, showStatus } from './routes.ts'
