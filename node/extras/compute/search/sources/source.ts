import { hash } from 'node:crypto'
import type { Slice } from '../../../../base/host/idle.ts'
import type { Caller } from '../../../../base/http/caller.ts'
import { hasDocumentName } from '../documents/kinds.ts'
import type { DocumentReader } from '../documents/reader.ts'
import type { Hit } from '../routes.ts'
import { slotsOf, type Details, type Entry, type Item, type Skip } from '../store/segment.ts'
import type { Shelf } from '../store/shelf.ts'
import { decode } from '../text/decode.ts'
import { ENGLISH, languageOf } from '../text/languages.ts'
import { isHtml, isMarkdown, textOfHtml, textOfMarkdown } from '../text/markup.ts'
import { oneLine, passagesOf } from '../text/passages.ts'
import { termsOfLabel, termsOfText } from '../text/terms.ts'

const PIECE_CHARS = 16_384

/** One way in which a caller may reach the items of a group, such as a name that points to a pin. */
export interface AccessPath {
  /** The address of the group's top. */
  address: string
  place: Hit['place']
  /** Says which paths the caller may read. Without this function it may read all. */
  allows?: ((path: string) => boolean) | undefined
  /** The caller may not know the name and the time of the group's top. */
  hidesLabel?: boolean
  /** The caller may know only the names of the files. */
  hidesText?: boolean
}

/** What a source gets while it updates its shelf. */
export interface Work {
  signal: AbortSignal
  slice: Slice
  maxFileBytes: number
  maxDocumentBytes: number
  documents: DocumentReader
  /** Returns how many more passages the index takes. */
  room(): number
}

/** Something whose content is indexed on one shelf. */
export interface Source {
  readonly shelf: Shelf
  /** Where its text may be embedded. */
  readonly embedding: 'anywhere' | 'here' | 'nowhere'
  /** Why its content could not be listed. */
  readonly problem?: string | undefined
  /** Learns what has changed, without reading any content. `wait` asks for a look that misses nothing. */
  look(occasion: 'timer' | 'search' | 'wait', signal: AbortSignal): Promise<void>
  /** Whether the shelf lacks a change; with a caller, a change that this caller may see. */
  isDue(caller?: Caller): boolean
  /** Whether something was left out because the index was full; with a caller, something that this caller may see. */
  isFull(caller?: Caller): boolean
  update(work: Work): Promise<void>
  doorsOf(caller: Caller, group: string): AccessPath[]
  /** Checks a hit against content that can change unnoticed. */
  holds?(item: Item, details: Details): Promise<boolean>
}

/** The size up to which a file of this name is read. */
export const maxBytesOf = (path: string, work: Work): number =>
  hasDocumentName(path) ? work.maxDocumentBytes : work.maxFileBytes

export const stampOf = (text: string): string => hash('sha256', text, 'base64url').slice(0, 11)

/** What a source knows about an item. */
export interface Draft extends Omit<Item, 'skipped' | 'passages'>, Details {
  skipped?: Skip | undefined
  /** The bytes of a file. */
  bytes?: Buffer | undefined
  markdown?: string | undefined
}

function* piecesOf(text: string): Generator<string> {
  for (let at = 0; at < text.length; at += PIECE_CHARS) yield text.slice(at, at + PIECE_CHARS)
}

async function readingOf(
  draft: Draft,
  { documents, maxFileBytes, signal }: Work,
): Promise<{ pieces: Iterable<string>; skipped: Skip | null }> {
  const { bytes, markdown, name, skipped } = draft
  if (bytes === undefined) return { pieces: textOfMarkdown(markdown ?? ''), skipped: skipped ?? null }
  const document = await documents.read(bytes, name, signal)
  // A file that only has the name of a document was read up to the larger limit.
  const decoded = document ?? (bytes.length > maxFileBytes ? { skipped: 'huge' as const } : decode(bytes, name))
  if ('skipped' in decoded) return { pieces: [], skipped: decoded.skipped }
  const read = isHtml(name, decoded.text) ? textOfHtml : isMarkdown(name) ? textOfMarkdown : piecesOf
  return { pieces: (document === undefined ? read : piecesOf)(decoded.text), skipped: null }
}

async function entryOf(draft: Draft, work: Work): Promise<Entry> {
  const { group, path, kind, time, stamp, name, label, cid, size } = draft
  const { slice } = work
  const { pieces, skipped } = await readingOf(draft, work)
  const lines: string[] = []
  for (const piece of pieces) {
    lines.push(oneLine(piece))
    await slice()
  }
  const terms: Int32Array[] = []
  let language = ENGLISH
  const texts = [Buffer.from(JSON.stringify({ name, label, cid, size } satisfies Details))]
  for (const passage of passagesOf(lines.join(''))) {
    language = languageOf(passage, language)
    terms.push(termsOfText(passage, language))
    texts.push(Buffer.from(passage))
    await slice()
  }
  terms.unshift(termsOfLabel(label, name, languageOf(name, language)))
  const item: Item = { group, path, kind, time, stamp, skipped, passages: texts.length - 1 }
  return { item, terms, texts, vectors: Array.from({ length: slotsOf(item) }, () => undefined) }
}

/** Indexes an item in place of the one at its path. @returns false if the index has no room for it */
export async function put(shelf: Shelf, draft: Draft, work: Work): Promise<boolean> {
  const { slice, room } = work
  const old = shelf.get(draft.group, draft.path)
  const free = (): number => room() + (old === undefined ? 0 : slotsOf(old))
  const entry = free() > 0 ? await entryOf(draft, work) : undefined
  const fits = entry !== undefined && slotsOf(entry.item) <= free()
  if (fits) await shelf.add(entry)
  else if (old !== undefined) shelf.remove(old)
  await slice()
  return fits
}
