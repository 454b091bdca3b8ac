// Some facts about claims are kept in a pin's metadata, which needs no stored claims.

import { isMemoryPin } from '../../../../consensus/cell-state/index.ts'

type Metadata = Readonly<Record<string, string>>

/** On a pin without stored claims, this key says that the owner claims a glyph too. */
const OWNER_MARK = 'claimed-by-owner'

/** The value is the pin's CID, because `pin-replace` copies all metadata to the next version of a glyph. */
export function withOwnerMark(cid: string, metadata: Metadata): Metadata {
  return { ...metadata, [OWNER_MARK]: cid }
}

export function hasOwnerMark({ cid, metadata }: { cid: string; metadata: Metadata }): boolean {
  return metadata[OWNER_MARK] === cid
}

/** Returns the metadata that people gave to a pin. */
export function givenMetadata(pin: { cid: string; metadata: Metadata }): Metadata {
  return hasOwnerMark(pin) ? withoutKey(pin.metadata, OWNER_MARK) : pin.metadata
}

export const EPOCH_MARK = { key: 'kind', value: 'epochs' } as const
export const EPOCH_PIN_NAME = /^epochs (\d+)-(\d+)$/

export function isEpochPin(pin: { name: string; metadata: Metadata } | undefined): boolean {
  return pin?.metadata[EPOCH_MARK.key] === EPOCH_MARK.value && EPOCH_PIN_NAME.test(pin.name)
}

/** Tells whether a node made this pin for its epochs or its memory, and may therefore remove it when it is old. */
export function isNodePin(pin: { name: string; metadata: Metadata } | undefined): boolean {
  return isMemoryPin(pin) || isEpochPin(pin)
}

/** Returns the metadata that a pin has once a person has asked for it. No node removes such a pin by itself. */
export function withoutNodeMark(pin: { name: string; metadata: Metadata }): Metadata {
  return isNodePin(pin) ? withoutKey(pin.metadata, EPOCH_MARK.key) : pin.metadata
}

/** Names the model for whose rollback a version is pinned. The registry ends only pins that have this key. */
export const KEPT_FOR = 'kept-for'
/** Stands in its place on a version that a person has pinned too. The registry later removes only the key. */
export const ALSO_KEPT_FOR = 'also-kept-for'

export function withoutKey(metadata: Metadata, key: string): Metadata {
  return Object.fromEntries(Object.entries(metadata).filter(([other]) => other !== key))
}
