// What other features may import from this one.
export { awaitStop } from '../../base/cli/await-stop.ts'
export { showLog } from './routes.ts'
