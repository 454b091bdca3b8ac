// What other features may import from this one.
export { stopNode } from './routes.ts'
