// What other features may import from this one.
export { cancelReplacement } from './routes.ts'
