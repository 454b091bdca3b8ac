import type { Folder, Retention } from './commands.ts'
import { DAY_MS, tipsOf, type NumberedRoot } from './records.ts'

/** Roots that can be released as soon as the cell fully holds the root `after`. */
export interface Release {
  after: NumberedRoot
  roots: NumberedRoot[]
}

/** Age alone decides what is released, so a flood of new versions cannot push out old ones. */
export function releasesOf(roots: readonly NumberedRoot[], { keepMs, thinAfterMs }: Retention, now: number): Release[] {
  const chains = Map.groupBy(roots, ({ chain }) => chain)
  const superseded = tipsOf(roots).flatMap((after) =>
    after.chain === null ? [] : { after, roots: chains.get(after.chain)!.slice(0, -1) },
  )
  const expired = roots.flatMap((after, index) => {
    if (after.chain !== null || now - after.at <= Math.min(keepMs, thinAfterMs)) return []
    const earlier = roots.slice(0, index)
    // Thinning takes the newest deltas first, so the versions that are left at any moment are whole.
    return { after, roots: now - after.at > keepMs ? earlier : earlier.filter(({ chain }) => chain !== null).reverse() }
  })
  return [...expired.reverse(), ...superseded].filter((release) => release.roots.length > 0)
}

/** A changed folder gets a checkpoint a day after the one before, or a day after its oldest delta. */
export function checkpointOf(folder: Folder, roots: readonly NumberedRoot[], now: number): NumberedRoot | undefined {
  const since = roots.findLast(({ chain }) => chain === null) ?? roots[0]
  if (since === undefined || since.cid === folder.version || now - since.at < DAY_MS) return undefined
  return { number: folder.last + 1, cid: folder.version, chain: null, at: now }
}
