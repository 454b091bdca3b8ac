// What other features may import from this one.
export { releaseMember } from './routes.ts'
