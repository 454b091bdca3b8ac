import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { findFoldedTag } from '../../../../sensing/signals/index.ts'
import type { Erasing, Subject } from './rewrite.ts'

/** Refuses an erasure that may mean series whose names no longer show its tags. */
export async function refuseFoldedLabels({ reader, root, signal }: Subject, erasing: Erasing): Promise<void> {
  if (erasing.where.length === 0) return
  const checked = new Set<string>()
  for await (const entry of reader.segmentsIn(root, erasing, signal))
    for (const [series] of entry.series ?? []) {
      const tag = checked.has(series) ? undefined : findFoldedTag(series, erasing.where)
      checked.add(series)
      if (tag === undefined) continue
      const message = `nothing was erased, because some series may hold the label ${JSON.stringify(tag)} within labels_hash`
      throw new CodedError('E_READINGS_SERIES', message, {
        hint: `select by container_name, labels_hash or measurement instead; ${kairos(`signal series ${root.signal}`)} lists them`,
      })
    }
}
