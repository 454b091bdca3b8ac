// What other features may import from this one.
export { resetClock, trustClock } from './routes.ts'
