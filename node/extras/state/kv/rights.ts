import { isSingle, prefixRange, spanOf, type KeyRange, type Operation } from '../../../../consensus/kv/index.ts'
import type { OtherNeed, Resource } from '../../../base/http/rights.ts'
import { leavesOf } from './check.ts'

export const READ = 'kv.read'
export const WRITE = 'kv.write'

/** Returns the key of a range of one key, and otherwise the longest prefix that all keys of the range have. */
export function resourceOf(range: KeyRange): Resource {
  const span = spanOf(range)
  const key = Buffer.from(range.key)
  if (isSingle(span)) return key.toString()
  const end = span.to ?? ''
  let length = 0
  while (length < key.length && key[length] === end.charCodeAt(length)) length++
  // The end is excluded, so the range may lie within a longer prefix: that of `a/` ends at `a0`.
  const longer = key.subarray(0, length + 1)
  const isWithinLonger = length < key.length && spanOf(prefixRange(longer)).to === span.to
  return { prefix: (isWithinLonger ? longer : key.subarray(0, length)).toString() }
}

/** A transaction needs the rights of both branches. Comparing a key, or asking for its previous value, is reading it. */
export function needsOf(operation: Operation): OtherNeed[] {
  return [...leavesOf(operation)].flatMap((leaf) => {
    const resource = resourceOf(leaf)
    const read = { action: READ, resource }
    if (leaf.type === 'range' || leaf.type === 'compare') return [read]
    return [{ action: WRITE, resource }, ...(leaf.prevKv ? [read] : [])]
  })
}
