// `add --pin` notes the name of what it has added in the pin's metadata. The name of the
// pin stays empty, because programs read it, and a document shows the note as a field of its own.
import { metadataSchema } from '../../../../consensus/cell-state/index.ts'
import { withoutKey } from './marks.ts'

type Metadata = Readonly<Record<string, string>>

export const FILE_NAME = 'kairos-file-name'

/** A name that the pin has already stays, and the metadata that people give has the first right to the room. */
export function withFileName(metadata: Metadata, name: string | undefined): Metadata {
  if (name === undefined || FILE_NAME in metadata) return metadata
  const named = { ...metadata, [FILE_NAME]: name }
  return metadataSchema.safeParse(named).success ? named : metadata
}

/** The fields of a pin's document. */
export function splitFileName(metadata: Metadata): { metadata: Metadata; fileName?: string } {
  return { metadata: withoutKey(metadata, FILE_NAME), ...fileNameIn(metadata) }
}

export function fileNameIn({ [FILE_NAME]: fileName }: Metadata): { fileName?: string } {
  return fileName === undefined ? {} : { fileName }
}

/** Returns the metadata to ask for, so that a request neither loses a pin's metadata nor its file's name. */
export function askedMetadata(
  { metadata, fileName }: { metadata?: Metadata; fileName?: string },
  before: Metadata | undefined,
): { metadata?: Metadata } {
  const known = before?.[FILE_NAME]
  if (metadata !== undefined) return { metadata: withFileName(metadata, known ?? fileName) }
  // A pin with metadata may belong to a feature, which must see a request that leaves it alone.
  const isPlain = before === undefined || Object.keys(before).length === 0
  return fileName !== undefined && isPlain ? { metadata: withFileName({}, fileName) } : {}
}
