import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'

/** The files of a checkout, each with a text that changes whenever its content or its mode does. */
export type Tree = Map<string, string>

/** No later run has this mark, so a pass with an uncommitted input counts only in the run that made it. */
const UNCOMMITTED = `uncommitted ${randomUUID()}`

function git(root: string, ...args: string[]): string {
  return execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 28 })
}

export function readTree(root: string, uncommitted = UNCOMMITTED): Tree {
  const list = (...args: string[]): string[] =>
    git(root, ...args)
      .split('\0')
      .filter(Boolean)
  const tree: Tree = new Map()
  for (const line of list('ls-tree', '-rz', 'HEAD')) {
    const tab = line.indexOf('\t')
    tree.set(line.slice(tab + 1), line.slice(0, tab))
  }
  for (const line of list('status', '--porcelain', '-z', '--no-renames', '--untracked-files=all'))
    tree.set(line.slice(3), uncommitted)
  return new Map([...tree].sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** @returns the commit, with a `+` if the checkout has uncommitted changes */
export function describeCommit(root: string): string {
  return git(root, 'rev-parse', '--short', 'HEAD').trim() + (git(root, 'status', '--porcelain') === '' ? '' : '+')
}
