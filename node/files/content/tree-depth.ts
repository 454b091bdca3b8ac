import { CodedError } from '../../../protocols/shared/errors.ts'

/** No deeper path fits into the 4,096 bytes that Linux allows. Each entry carries its whole path, so depth costs memory. */
export const MAX_TREE_DEPTH = 2048

/** @param depth - how many directories the entry lies in @throws {CodedError} E_DAG_TOO_LARGE */
export function checkDepth(depth: number, path: string): void {
  if (depth <= MAX_TREE_DEPTH) return
  throw new CodedError('E_DAG_TOO_LARGE', `${path.slice(0, 60)}… lies more than ${MAX_TREE_DEPTH} directories deep`, {
    hint: 'add or get the deep part as a tree of its own, or as an archive',
  })
}
