import { sep } from 'node:path'

const IMPORT_OF_EXTRA = /^import \{([^}]*)\} from '\.\/extras\/([^/]+\/[^/]+)\/.*\n/gm

/** @returns the extra that a file of the program belongs to, such as `state/kv` */
export function extraOf(path: string): string | undefined {
  return /(?:^|\/)node\/extras\/([^/]+\/[^/]+)\//.exec(path.replaceAll(sep, '/'))?.[1]
}

/** Changes a source of the program so that the program has only the core and the given extras. */
export function withOnlyExtras(extras: readonly string[], source: string, path: string): string {
  const isFile = (name: string): boolean => path.replaceAll(sep, '/').endsWith(name)
  // A real cell must know the agreed commands of every feature. Here all its members lack the same ones.
  if (isFile('/node/mesh/cell/command-table.ts')) return source.replace('checkComplete(definitions)', '')
  if (!isFile('/node/features.ts')) return source
  const dropped: string[] = []
  const rest = source.replaceAll(IMPORT_OF_EXTRA, (line, names: string, extra: string) => {
    if (extras.includes(extra)) return line
    dropped.push(...names.match(/\w+/g)!)
    return ''
  })
  return rest.replaceAll(/^ {2}(\w+),\n/gm, (line, name: string) => (dropped.includes(name) ? '' : line))
}
