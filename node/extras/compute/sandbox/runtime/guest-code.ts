// The files in the folders named `guest` run inside QuickJS. Each has one function as its default export.
import { readFileSync } from 'node:fs'

const EXPORT = '\nexport default '

/**
 * Returns the text of a guest file's function. A script can see that text and its positions in a stack, and the text takes
 * some of the script's memory. Nodes of different releases must agree on a job's result, so no build or formatter changes it.
 *
 * @param constants - values that take the place of their names in the text
 */
export function readGuestCode(file: URL, constants: Readonly<Record<string, unknown>> = {}): string {
  let text = readFileSync(file, 'utf8').split(EXPORT)[1]!.trimEnd()
  for (const [name, value] of Object.entries(constants))
    text = text.replace(new RegExp(`\\b${name}\\b`, 'g'), () => JSON.stringify(value))
  return text
}
