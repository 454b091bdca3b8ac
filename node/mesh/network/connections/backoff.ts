import { backoffMs, jittered } from '../../../../protocols/shared/backoff.ts'

/** The pause before the next dial grows from 0.5 s to 30 s. @param random - uniform in [0, 1) */
export const redialMs = (failures: number, random: number): number =>
  jittered(backoffMs(failures, 500, 30_000, 1.7), random)
