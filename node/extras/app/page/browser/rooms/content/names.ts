/** The same bytes have one pin, which is shown as a file for each of its names. This module draws nothing and asks nothing. */
import { allNamesOf, type NamedPin } from '../../../../../../files/pins/marks/name-text.ts'
import type { PinDocument } from '../../../../../../files/pins/schemas.ts'

/** A host does not learn what its tenant calls a pin, unless that is a data set. Its label `for CELL` is no name. */
export function namesOf(pin: NamedPin & Pick<PinDocument, 'claims'>): string[] {
  const isOnlyHosted = !pin.name.startsWith('@') && pin.claims?.every(({ kind }) => kind === 'host') === true
  return isOnlyHosted ? [] : allNamesOf(pin)
}

/** The options of a pin that change one of its names, and leave the others. An empty `to` removes the name. */
export function renaming(pin: NamedPin, from: string, to: string): { name: string; fileNames?: string[] } {
  const names = allNamesOf(pin)
  if (names.length <= 1 && pin.added === undefined) return { name: to }
  const fileNames = [...new Set(names.map((name) => (name === from ? to : name)))].filter((name) => name !== '')
  return { name: pin.name === from ? to : pin.name, fileNames }
}

const folded = (text: string): string => text.normalize().toLowerCase()

/** A filter ignores case, and each of its words may stand anywhere in the name. */
export function matches(name: string, filter: string): boolean {
  return folded(filter)
    .split(/\s+/)
    .every((word) => folded(name).includes(word))
}
