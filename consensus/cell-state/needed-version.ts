import type { Draft } from './draft.ts'
import { counterRecord, readRecord } from './records.ts'
import type { Tree } from './tree.ts'

const KEY = 'meta/needed-version'

/** The command version that a release must know to read this state correctly, or 0 if no command has recorded one. */
export function neededVersion(tree: Tree): number {
  return readRecord(tree, KEY, counterRecord) ?? 0
}

/** A command calls this when it writes something that releases before its version would misread. */
export function requireVersion(draft: Draft, version: number): void {
  if (neededVersion(draft.tree) < version) draft.set(KEY, counterRecord, version)
}
