/** The nominal frequencies of power grids: those of railways, the public ones, and that of aircraft and ships. */
const MAINS_HZ = [16.7, 50, 60, 400]
/** The middle of a band such as 48-53Hz lies a little beside the nominal frequency. */
const TOLERANCE = 0.02

/** Only the mains have a voltage that can be lost, and a frequency that normally stays within a narrow band. */
export function isMains(nominalHz: number): boolean {
  return MAINS_HZ.some((hz) => Math.abs(nominalHz - hz) <= TOLERANCE * hz)
}
