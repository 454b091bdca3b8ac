import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { parseCid } from '../../../protocols/shared/content-path.ts'
import { lineOfText } from '../../base/http/shapes.ts'

/** The schema version that this release writes. A newer one may have more fields, which are preserved. */
export const SCHEMA = 1
/** The size limit of a glyph's block, which does not include its media. */
export const MAX_GLYPH_BYTES = 262_144
/** The file of a glyph in its folder. */
export const GLYPH_FILE = 'glyph.md'

const MAX_GUIDANCE = 65_536
const MAX_MEDIA = 64

// oxlint-disable-next-line no-control-regex
const CONTROL = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/

/** Normalises text of several lines: it removes surrounding blank lines and uses Unix line ends. */
export function tidied(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(/^(?:[ \t]*\n)+/, '')
    .trimEnd()
}

/** @returns where the first control character stands that is neither a tab nor a line end; -1 where none is */
export function controlAt(text: string): number {
  return text.search(CONTROL)
}

/** Whether this is a plain file name on every system and in every page, and not a path or a part of one. */
function isPlainName(name: string): boolean {
  return !/^\.{0,2}$|[/\\]/.test(name) && name.toLowerCase() !== GLYPH_FILE
}

function isStoredCid(text: string): boolean {
  try {
    return parseCid(text).toString() === text
  } catch {
    return false
  }
}

const oneLine = (max: number) =>
  lineOfText(max).regex(/\S/, 'is empty').describe(`one line of text, up to ${max} characters`)
const seconds = z.number().min(0).max(120)
const cid = z.string().refine(isStoredCid, `is not a CID in the form that ${kairos('add')} prints`)
const media = z.looseObject({ name: lineOfText(200).refine(isPlainName, 'is not a plain file name'), cid })

/** The fields that the author writes. Their descriptions appear in the API and in errors. */
const written = {
  name: oneLine(100),
  symbol: oneLine(32).exactOptional(),
  guidance: z
    .string()
    .min(1)
    .max(MAX_GUIDANCE)
    .refine((text) => text.isWellFormed() && controlAt(text) < 0, 'holds a control character')
    .refine((text) => tidied(text) === text, 'begins or ends with a blank line, or has Windows line endings')
    .describe(`Markdown, up to ${MAX_GUIDANCE} characters`),
  harmony: oneLine(64).exactOptional(),
  frequency: z.number().positive().max(100_000).exactOptional().describe('hertz, such as 110 or 0.1'),
  breath: z
    .tuple([seconds.positive(), seconds, seconds.positive(), seconds])
    .exactOptional()
    .describe('seconds in, held, out and at rest, such as 4-7-8 or 5-5, each up to 120'),
  coherence: z.number().min(0).max(1).exactOptional().describe('the coherence to reach, from 0 to 1, such as 0.7'),
  languages: z
    .array(z.string().regex(/^[A-Za-z]{2,8}(-[A-Za-z0-9]{1,8})*$/))
    .max(16)
    .exactOptional()
    .describe('languages of the guidance, such as en or pt-BR'),
  media: z
    .array(media)
    .max(MAX_MEDIA)
    .refine((all) => new Set(all.map(({ name }) => name.toLowerCase())).size === all.length, 'lists a name twice')
    .exactOptional()
    .describe('names of files beside this one'),
}

/** The fields that the author's node adds. */
const signed = {
  schema: z.int().min(1).describe('version of this schema'),
  version: z.int().min(1).describe('1, and one more with each update'),
  previous: cid.exactOptional().describe('CID of the version before'),
  author: z.string().min(1).max(128).describe('peer id of the node that signed it'),
  signature: z.base64().length(88).describe('Ed25519'),
}

const FIELDS = { ...written, ...signed }
export const KNOWN: ReadonlySet<string> = new Set(Object.keys(FIELDS))

interface Fields {
  schema?: number | undefined
  [name: string]: unknown
}

/** A mistyped field must not be accepted as a field of a later release. */
const noUnknown = [
  (glyph: Fields) => (glyph.schema ?? SCHEMA) > SCHEMA || unknownIn(glyph).length === 0,
  { error: ({ input }: { input?: unknown }) => `has no field ${unknownIn(input as Fields).join(', ')}` },
] as const

/** @returns names of fields that this release does not know */
export function unknownIn(glyph: object): string[] {
  return Object.keys(glyph).filter((name) => !KNOWN.has(name))
}

/** A glyph in the JSON form; in its block `cid` is a link and `signature` is bytes. */
export const glyph = z
  .looseObject(FIELDS)
  .refine(...noUnknown)
  .meta({ id: 'Glyph' })
export type Glyph = z.output<typeof glyph>

/** A glyph that is either still to be signed or already signed. */
export const glyphDraft = z
  .looseObject({
    ...written,
    schema: signed.schema.exactOptional(),
    version: signed.version.exactOptional(),
    previous: signed.previous.exactOptional(),
    author: signed.author.exactOptional(),
    signature: signed.signature.exactOptional(),
  })
  .refine(...noUnknown)
  .refine(({ author, signature }) => (author === undefined) === (signature === undefined), {
    path: ['author'],
    error: 'is set by the node that signs the glyph; leave it out, and name people in the guidance instead',
  })
  .meta({ id: 'GlyphDraft' })
export type GlyphDraft = z.output<typeof glyphDraft>
