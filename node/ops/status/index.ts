// What other features may import from this one.
export { examineOwnFiles } from './doctor/examine.ts'
export { showStatus } from './routes.ts'
export { describeWaiting } from './health.ts'
export type { StatusDocument } from './schemas.ts'
