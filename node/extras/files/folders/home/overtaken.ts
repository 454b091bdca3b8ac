/**
 * A host compares heads only by their access lists and counts. A restored cell that shares or commits before it reaches
 * the host can therefore outrank a version whose files it has never had, so the cell itself must hold its head back.
 */
import { generationOf } from '../../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { KeptHead } from '../../hosting/index.ts'
import { continuesAccess, newestFirst, readVersion } from '../format/index.ts'
import { versionsOf, type Get } from './deltas.ts'
import type { NumberedRoot } from './records.ts'

/** Tells whether a host would give up its version for the head, although the history shows that the head does not descend from it. */
export async function isOvertaken(
  { cellState }: NodeContext,
  { id, version, roots }: { id: string; version: string; roots: readonly NumberedRoot[] },
  kept: KeptHead,
  get: Get,
): Promise<boolean> {
  if (generationOf(cellState!.tree) === undefined) return false
  try {
    const head = await readVersion(get, version, id)
    // Each commit adds one to the sequence, which tells how far back the host's version must be.
    let distance = head.sequence - kept.sequence
    for await (const row of versionsOf(roots, Infinity, get)) {
      if (row.version === kept.version) return false
      if (distance-- > 0) continue
      const theirs = await readVersion(get, kept.version, id)
      return continuesAccess(theirs, head) && newestFirst(head, theirs) <= 0
    }
  } catch (error) {
    // A version that is lost or forged cannot be merged, and must not end the copies.
    if (!/^E_(CONTENT_NOT_FOUND|FOLDER_.*)$/.test(codeOf(error))) throw error
  }
  return false
}
