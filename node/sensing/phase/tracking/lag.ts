/** The lag is unknown if the clocks, or noise, could account for more than this. */
const MAX_ERROR_RAD = 0.2
/** Sites that are less in step than this drift past each other, so they have no one lag. */
const LEAST_IN_STEP = 0.5

/** The error that is assumed for times that nothing vouches for: those of arrival, and past ones that are not from UTC. */
export const ASSUMED_ERROR_MS = 10

/**
 * @param omega - the rhythm in rad/s
 * @param boundMs - the sum of both sites' errors
 */
export function areClocksTooCoarse(omega: number, boundMs: number): boolean {
  return (omega * boundMs) / 1000 > MAX_ERROR_RAD
}

/** How far the scatter of the slots may have moved the angle between two sites, in rad. It is twice the standard error. */
export function estimateAngleError({ inStep, nEff }: { inStep: number; nEff: number }): number {
  return 2 * Math.sqrt((1 - inStep) / (nEff * inStep))
}

/** Whether the angle between two sites is steady enough to be a lag. Twice its standard error must be within the limit. */
export function hasSteadyAngle({ inStep, nEff }: { inStep: number; nEff: number }): boolean {
  return inStep >= LEAST_IN_STEP && 2 * Math.sqrt((1 - inStep) / (2 * nEff * inStep)) <= MAX_ERROR_RAD
}
