import type { PinDocument } from '../schemas.ts'

export type NamedPin = Pick<PinDocument, 'name' | 'fileName' | 'added'>

/** All that a pin is called: its own name, and those under which its content was added. */
export function allNamesOf({ name, fileName, added = {} }: NamedPin): string[] {
  // A name that was given later replaces that of the file.
  const isRenamed = name !== '' && !Object.hasOwn(added, name)
  return [...new Set([name, isRenamed ? '' : (fileName ?? ''), ...Object.keys(added)])].filter((one) => one !== '')
}
