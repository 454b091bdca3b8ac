// What other features may import from this one.
export { showLog, stopNode } from './routes.ts'
