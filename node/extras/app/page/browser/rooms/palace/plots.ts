/** Decides where things stand in a room. This module draws nothing and asks nothing. */

/** Counted from the middle of the room. */
export type Plot = readonly [x: number, z: number]

/** The plots of one room, by the hash of the key of what stands there. */
export type Plan = Record<number, Plot>

/** The smallest room has five plots to a side. */
export const MIN_REACH = 2
/** A room grows by a ring of plots before it is fuller than this. */
const FULLEST = 0.55

/** FNV-1a with a final mix, so that similar names get unrelated numbers. */
export function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  return (hash ^ (hash >>> 13)) >>> 0
}

/**
 * A key chooses its plot by its hash, so browsers agree without talking. If two keys want one plot, the earlier gets it.
 * A key keeps the plot that it has in `before`, whatever else has come or gone.
 *
 * @param keys - distinct, the oldest first
 * @returns the plot of each key, and the plan to pass as `before` next time
 */
export function arrange(keys: readonly string[], before: Plan, reserved: readonly Plot[] = []) {
  const taken = new Set(reserved.map(String))
  const take = (plot: Plot | undefined) =>
    plot && !taken.has(String(plot)) && taken.add(String(plot)) ? plot : undefined
  const kept = keys.map((key) => take(before[hashOf(key)]))
  const plan: Plan = {}
  const plots = keys.map((key, at) => {
    let plot = kept[at]
    const reach = Math.max(MIN_REACH, Math.ceil((Math.sqrt((taken.size + 1) / FULLEST) - 1) / 2))
    const side = 2 * reach + 1
    for (let attempt = 0; plot === undefined; attempt++) {
      const hash = hashOf(`${attempt} ${key}`)
      plot = take([(hash % side) - reach, (Math.floor(hash / side) % side) - reach])
    }
    plan[hashOf(key)] ??= plot
    return plot
  })
  return { plots, plan }
}
