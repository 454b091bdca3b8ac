import { existsSync, realpathSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'

let installed: string | undefined

/** A release runs from the node's directory, but its optional packages stay beside the installed program. */
export function setInstalledProgram(bin: string | undefined): void {
  installed = bin
}

/** @returns the files from which a package that was installed beside Kairos can be resolved */
export function programFiles(): string[] {
  // The command on the PATH is usually a link into the package.
  return [import.meta.url, ...(installed !== undefined && existsSync(installed) ? [realpathSync(installed)] : [])]
}

/** @returns the `node_modules` that may hold an engine: first in the node's directory, and then beside Kairos */
export function enginePlaces(root: string, name: string): string[] {
  const beside = programFiles().flatMap((file) => createRequire(file).resolve.paths(name) ?? [])
  return [join(root, 'engines/node_modules'), ...beside]
}
