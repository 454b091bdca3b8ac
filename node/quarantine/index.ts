// What other features may import from this one.
export { isQuarantined } from '../../consensus/cell-state/index.ts'
export { releaseMember } from './routes.ts'
