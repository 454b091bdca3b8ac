// What other features may import from this one.
export { showLog } from './routes.ts'
