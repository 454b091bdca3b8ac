import { narrowTable } from '../../base/cli/narrow.ts'
import { list, printable } from '../../base/cli/text.ts'
import { folded } from '../../base/text/words.ts'
import { breathText } from './breath.ts'
import type { GlyphDocument, GlyphRow } from './routes.ts'
import type { Glyph } from './schema.ts'

export function rowsText(rows: readonly GlyphRow[], width: number | undefined): string {
  const hasShared = rows.some(({ isShared }) => isShared)
  const cells = rows.map(({ symbol, name, harmony, breath, isShared, cid }) => [
    symbol,
    name,
    harmony,
    breath,
    ...(hasShared ? [isShared ? 'mesh' : '-'] : []),
    cid,
  ])
  // Only the CID tells two glyphs of one name apart.
  const hasTwins = new Set(rows.map(({ name }) => folded(name))).size < rows.length
  const header = ['', 'NAME', 'HARMONY', 'BREATH', ...(hasShared ? ['SHARED'] : []), 'CID']
  return narrowTable(header, cells, width, {
    ids: ['CID'],
    drop: hasTwins ? ['HARMONY', 'BREATH'] : ['CID', 'HARMONY'],
  })
}

export function glyphText({ cid, glyph, authorName, unknown }: GlyphDocument, width: number | undefined): string {
  const {
    name,
    symbol,
    guidance,
    harmony,
    frequency,
    breath,
    coherence,
    languages,
    media = [],
    version,
    previous,
  } = glyph
  const author = authorName === null ? glyph.author : `${authorName} (${glyph.author})`
  const pairs: [string, string | undefined][] = [
    ['harmony', harmony],
    ['breath', breath && `${breathText(breath)}: ${breathWords(breath)}`],
    ['tone', frequency === undefined ? undefined : `${frequency} Hz`],
    ['coherence', coherence === undefined ? undefined : `${coherence} to reach`],
    ['languages', languages?.join(', ')],
    ...media.map((file): [string, string] => ['media', `${file.name} ${file.cid}`]),
    ['version', `${version}${previous === undefined ? '' : ` after ${previous}`}`],
    ['author', author],
    ['cid', cid],
    ...unknown.map((field): [string, string] => ['unknown', `${field}: ${JSON.stringify(glyph[field])}`]),
  ]
  const known = pairs.filter((pair): pair is [string, string] => Boolean(pair[1]))
  const title = printable([symbol, name].filter(Boolean).join('  '))
  return `${title}\n\n${list(known, width)}\n${linesOf(guidance)}`
}

/** Markdown is readable as plain text, so it is not rendered. */
function linesOf(text: string): string {
  const lines = text.replaceAll('\t', '    ').split('\n')
  return lines.map((line) => `${printable(line)}\n`).join('')
}

function breathWords([inward, held, out, rest]: NonNullable<Glyph['breath']>): string {
  const parts = [`in ${inward} s`, held > 0 && `hold ${held} s`, `out ${out} s`, rest > 0 && `rest ${rest} s`]
  const perMinute = 60 / (inward + held + out + rest)
  return `${parts.filter(Boolean).join(', ')}; ${Number(perMinute.toFixed(1))} a minute`
}
