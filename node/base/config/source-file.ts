// The source document's `becomingone.yaml`, which a node reads beside its `config.yaml`.
import { basename, dirname, join } from 'node:path'
import { isObject } from '../../../protocols/shared/is-object.ts'

/** The source document puts everything under this key; ours may stand beside it or inside. */
export const WRAPPER = 'becomingone'
const NAME = `${WRAPPER}.yaml`

/** Returns the files of a node's configuration, the weakest first. Any other file stands alone. */
export function filesOf(path: string): string[] {
  return basename(path) === 'config.yaml' ? [join(dirname(path), NAME), path] : [path]
}

/** Merges sections key by key. The values of `over` win, and a list replaces a list. */
export function layered(under: Record<string, unknown>, over: Record<string, unknown>): Record<string, unknown> {
  const merged = Object.entries(over).map(([key, value]) => {
    const inner = Object.hasOwn(under, key) ? under[key] : undefined
    return [key, isObject(inner) && isObject(value) ? layered(inner, value) : value] as const
  })
  return { ...under, ...Object.fromEntries(merged) }
}
