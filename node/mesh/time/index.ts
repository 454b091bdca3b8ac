// What other features may import from this one.
export { spanText } from './span-text.ts'
export { TOLERATED_AHEAD_MS } from './guarded-clock.ts'
export { requireTrustedTime } from './verdicts.ts'
export { clock } from './feature.ts'
export { recordedTimes, trustJump } from './jumps.ts'
export { finiteOrNull } from './mesh/discipline.ts'
export { preciseIso, aheadOrBehind, msText } from './text.ts'
export { signTime } from './service.ts'
