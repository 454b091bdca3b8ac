/** Damages the block store of a node from outside, as a failing disk does. Only large blocks have files of their own. */
import { closeSync, openSync, readdirSync, writeSync } from 'node:fs'
import { join } from 'node:path'

export const blockFilesOf = (root: string): string[] =>
  readdirSync(join(root, 'blocks'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.data'))
    .map((name) => join(root, 'blocks', name))
    .sort()

export function rot(file: string): void {
  const descriptor = openSync(file, 'r+')
  writeSync(descriptor, 'rot!', 5000)
  closeSync(descriptor)
}
