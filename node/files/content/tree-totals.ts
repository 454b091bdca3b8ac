import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import type { Asker } from '../../base/http/caller.ts'

import type { Content } from './types.ts'

/** The number of a tree's files and links, and the bytes of its files. */
export interface Totals {
  files: number
  bytes: number
}

/** A CID determines its totals, so all nodes of a process share them. */
const known = new BoundedMap<string, Totals>(1024)

export function noteTotals(root: string, totals: Totals): void {
  known.renew(root, totals)
}

/** Counts a stored tree. That costs only its difference from `base`, if this process has counted `base` before. */
export async function totalsOf(content: Content, root: string, base: string, asker: Asker): Promise<Totals> {
  const { compareTrees } = await import('./compare.ts')
  const start = known.get(base)
  const totals = { files: 0, bytes: 0, ...start }
  for await (const batch of compareTrees({
    before: start && (await content.open(base, asker)),
    after: await content.open(root, asker),
  }))
    for (const { before, after } of batch) {
      totals.files += Number(isFile(after)) - Number(isFile(before))
      totals.bytes += (after?.size ?? 0) - (before?.size ?? 0)
    }
  noteTotals(root, totals)
  return totals
}

const isFile = (entry: { type: string } | undefined): boolean => entry !== undefined && entry.type !== 'directory'
