// What other features may import from this one.
export { examineOwnFiles } from './doctor/examine.ts'
export { showStatus } from './routes.ts'
