import { createReadStream } from 'node:fs'
import { lstat, readdir, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isMissing } from '../../base/storage/storage-error.ts'
import { readText } from '../../base/storage/text-file.ts'
import { NO_CID, parseGlyph } from './front-matter.ts'
import { GLYPH_FILE, type GlyphDraft } from './schema.ts'

const MAX_FILE_BYTES = 1_048_576
const MARKDOWN = /\.(md|markdown)$/i
const MAX_DEPTH = 8

/**
 * Lists the glyph files at a path. A file yields itself. A folder yields its GLYPH_FILE or, if it has none, all
 * Markdown files in and below it except READMEs.
 *
 * @throws {CodedError} E_GLYPH_FILE where there is none
 */
export async function glyphFiles(path: string): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path]
  const found = await filesIn(path, 0)
  if (found.length > 0) return found
  throw new CodedError('E_GLYPH_FILE', `${path} holds no glyph`, { hint: 'a glyph is a Markdown file: NAME.md' })
}

async function filesIn(folder: string, depth: number): Promise<string[]> {
  const entries = (await readdir(folder, { withFileTypes: true })).filter(({ name }) => !name.startsWith('.'))
  const own = entries.find((entry) => entry.isFile() && entry.name.toLowerCase() === GLYPH_FILE)
  if (own !== undefined) return [join(folder, own.name)]
  const found: string[] = []
  for (const entry of entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    if (entry.isDirectory() && depth < MAX_DEPTH) found.push(...(await filesIn(join(folder, entry.name), depth + 1)))
    else if (entry.isFile() && MARKDOWN.test(entry.name) && !/^readme\./i.test(entry.name))
      found.push(join(folder, entry.name))
  }
  return found
}

/** Adds a file to the node. @returns its CID */
type AddFile = (name: string, content: AsyncIterable<Uint8Array>) => Promise<string>

/**
 * Reads a glyph's file and adds its media to the node.
 *
 * @throws {CodedError} E_GLYPH_FILE
 */
export async function readGlyph(file: string, add: AddFile): Promise<GlyphDraft> {
  const { size } = await stat(file)
  if (size > MAX_FILE_BYTES)
    throw invalid(`${file}: it has ${size} bytes, but a glyph may have at most ${MAX_FILE_BYTES}`)
  const draft = parseGlyph(await readText(file, 'E_GLYPH_FILE'), file)
  if (draft.media === undefined) return draft
  const places = await Promise.all(draft.media.map(({ name, cid }) => placeOf(file, name, cid !== NO_CID)))
  const media: typeof draft.media = []
  for (const [index, entry] of draft.media.entries()) {
    const place = places[index]
    const cid =
      place === undefined ? entry.cid : await add(entry.name, createReadStream(place) as AsyncIterable<Uint8Array>)
    if (entry.cid !== NO_CID && entry.cid !== cid)
      throw invalid(
        `${file}: ${entry.name} is not the file that the glyph names by its CID`,
        'remove the cid field to use the file as it is now',
      )
    media.push({ ...entry, name: entry.name.normalize(), cid })
  }
  return { ...draft, media }
}

/**
 * Accepts only a file beside the glyph, and no link, so that a stranger's folder cannot publish other files.
 *
 * @returns undefined where the content has a CID and no file is there
 */
async function placeOf(file: string, name: string, hasCid: boolean): Promise<string | undefined> {
  const folder = dirname(file)
  // Some file systems store accents as separate characters.
  const stored = (await readdir(folder)).find((other) => other.normalize() === name.normalize()) ?? name
  const place = join(folder, stored)
  try {
    if ((await lstat(place)).isFile()) return place
  } catch (error) {
    if (!isMissing(error)) throw error
    if (hasCid) return undefined
    throw invalid(`${file}: its directory has no file ${name}`)
  }
  throw invalid(`${file}: ${basename(place)} is not a regular file`)
}

function invalid(message: string, hint?: string): CodedError {
  return new CodedError('E_GLYPH_FILE', message, { hint })
}
