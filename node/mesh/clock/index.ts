// What other features may import from this one.
export { spanText } from './span-text.ts'
export { TOLERATED_AHEAD_MS } from './guarded-clock.ts'
export { requireTrustedTime } from './verdicts.ts'
export { resetClock, trustClock } from './routes.ts'
