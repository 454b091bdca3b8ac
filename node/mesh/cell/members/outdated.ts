/** The first version of the cell's commands whose release knows generations and grants. */
export const GENERATIONS_SINCE = 5

/** Whether a connected peer runs an earlier release, by the heads of its status; false if it is not connected. */
export function isOutdated(heads: Readonly<Record<string, string>> | undefined): boolean {
  return heads !== undefined && !(Number(heads['commands']) >= GENERATIONS_SINCE)
}
