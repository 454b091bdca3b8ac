import { Argument, Option, type Command } from 'commander'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../base/cli/client.ts'
import { widthOf, type Io } from '../../base/cli/io.ts'
import { examples, longFlag, type Register } from '../../base/cli/program.ts'
import { askRole, noteOwnView } from '../../base/cli/own-view.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { printable } from '../../base/cli/text.ts'
import { createWhole, writeNew } from '../../base/cli/output.ts'
import { addContent } from '../../files/pins/index.ts'
import { readContent } from '../../files/content/index.ts'
import { BYTES_TYPE } from '../../base/http/route.ts'
import { formatGlyph } from './front-matter.ts'
import { glyphFiles, readGlyph } from './glyph-files.ts'
import { fileNameOf, glyphMeant } from './meant.ts'
import {
  addGlyph,
  addIncludedGlyphs,
  AUDIENCES,
  getGlyph,
  listGlyphs,
  type GlyphAudience,
  type GlyphDocument,
  type GlyphRow,
} from './routes.ts'
import { GLYPH_FILE } from './schema.ts'
import { glyphText, rowsText } from './text.ts'

/** The number of glyphs that are added concurrently, because each waits for the cell to agree. */
const AT_ONCE = 8

export const register: Register = (program, io) => {
  const glyph = program
    .command('glyph')
    .description('manage glyphs: small signed exercises, such as a breathing rhythm')
  examples(glyph, 'kairos glyph ls', 'kairos glyph ls sleep', 'kairos glyph show resonance')
  for (const registerOne of [registerAdd, registerLs, registerShow, registerUpdate, registerShare, registerExport])
    registerOne(glyph, io)
}

function registerAdd(glyph: Command, io: Io): void {
  const command = glyph
    .command('add [path...]')
    .description('sign and pin glyph files, or folders of them, together with their media')
    .option('--included', 'add the glyphs that come with Kairos')
    .addOption(
      new Option('--share <audience>', 'who outside the cell may read them; by default nobody').choices(AUDIENCES),
    )
    .action(async (paths: string[], { included, share }: { included?: true; share?: GlyphAudience }) => {
      if (included === undefined && paths.length === 0)
        throw new CodedError('E_USAGE', 'the path is missing', { hint: 'name a file or a folder, or give --included' })
      if (included) await addIncluded(io, share)
      await addAll(io, paths, share)
    })
  examples(command, 'kairos glyph add --included', 'kairos glyph add bootstrap/glyphs/box.md')
}

async function addIncluded(io: Io, share: GlyphAudience | undefined): Promise<void> {
  const { added } = await createClient(io).ask(addIncludedGlyphs, { share })
  for (const document of added) await io.row(document, () => addedText(io, document))
  const isText = !io.flags.json && !io.flags.quiet
  if (added.length === 0 && isText) await io.write('unchanged: the included glyphs are already there\n')
}

/** Adds several glyphs at a time and reports them in order. It continues after a refusal, and says why. */
async function addAll(io: Io, paths: string[], share: GlyphAudience | undefined): Promise<void> {
  const files = (await Promise.all(paths.map(glyphFiles))).flat()
  const client = createClient(io)
  const add = async (file: string) => client.ask(addGlyph, { glyph: await readGlyph(file, adding(client)), share })
  const failed: unknown[] = []
  for (let at = 0; at < files.length; at += AT_ONCE) {
    const results = await Promise.allSettled(files.slice(at, at + AT_ONCE).map(add))
    for (const [index, result] of results.entries()) {
      if (result.status === 'fulfilled') {
        await io.row(result.value, () => addedText(io, result.value))
        continue
      }
      const { reason } = result
      if (files.length === 1 || io.signal.aborted || codeOf(reason) === 'E_NODE_UNREACHABLE') throw reason
      failed.push(reason)
      if (io.flags.json === undefined) io.stderr.write(refusalText(files[at + index]!, messageOf(reason)))
    }
  }
  if (failed.length === 0) return
  throw new CodedError(codeOf(failed[0]), `${failed.length} of ${files.length} were refused; the others were added`, {
    hint: failed[0] instanceof CodedError ? failed[0].hint : undefined,
  })
}

/** An error that was found in a file already names the file and the line. */
function refusalText(file: string, message: string): string {
  const text = message.startsWith(file) ? message : `${file}: ${message}`
  return text
    .split('\n')
    .map((line) => `${printable(line)}\n`)
    .join('')
}

function adding(client: Client) {
  return async (name: string, chunks: AsyncIterable<Uint8Array>): Promise<string> => {
    let cid = ''
    for await (const row of client.upload(addContent, { name, pin: false }, { type: BYTES_TYPE, chunks }))
      if ('cid' in row) cid = row.cid
    return cid
  }
}

function addedText({ flags }: Io, { cid, glyph: { name } }: GlyphDocument): string {
  return flags.quiet === undefined ? `added ${cid} ${printable(name)}` : cid
}

function registerLs(glyph: Command, io: Io): void {
  const command = staleFlag(longFlag(glyph.command('ls [words...]'), io), io)
    .description('list the pinned glyphs, or those that contain all of these words')
    .option('--name <text>', 'only glyphs whose name contains this')
    .option('--harmony <harmony>', 'only glyphs of this harmony')
    .action(async (words: string[], { name, harmony }: { name?: string; harmony?: string }) => {
      const rows: GlyphRow[] = []
      let unread = 0
      const client = createClient(io)
      const role = noteOwnView(io, await askRole(client), { what: 'glyphs', roles: ['witness'] })
      for await (const row of client.rows(listGlyphs, { text: words.join(' '), name, harmony })) {
        if (io.flags.json) await io.row(row, () => '')
        else if (row.unread === undefined) rows.push(row)
        else unread += 1
      }
      if (unread > 0) io.note(`${unread} could not be read now, so their guidance was not searched`)
      if (rows.length > 0) await io.write(listText(io, rows))
      else if (!io.flags.json && role === undefined) io.note('no such glyph')
    })
  examples(command, 'kairos glyph ls', 'kairos glyph ls nose mouth', 'kairos glyph ls --harmony calm')
}

function listText(io: Io, rows: readonly GlyphRow[]): string {
  const sorted = rows.toSorted((a, b) => a.name.localeCompare(b.name))
  return io.flags.quiet === undefined ? rowsText(sorted, widthOf(io)) : sorted.map(({ cid }) => `${cid}\n`).join('')
}

function registerShow(glyph: Command, io: Io): void {
  const command = staleFlag(glyph.command('show <glyph>'), io)
    .description('verify and show a glyph, by name or CID')
    .action(async (text: string) => {
      const client = createClient(io)
      const document = await client.ask(getGlyph, { path: await glyphMeant(client, text) })
      await io.document(document, (width) => glyphText(document, width))
    })
  examples(command, 'kairos glyph show resonance', 'kairos glyph show "four seven eight" --json')
}

function registerUpdate(glyph: Command, io: Io): void {
  const command = glyph
    .command('update <glyph> <path>')
    .description('sign the next version of a glyph and move its pin to it')
    .action(async (text: string, path: string) => {
      const client = createClient(io)
      const files = await glyphFiles(path)
      if (files.length > 1)
        throw new CodedError(
          'E_USAGE',
          `${path} holds ${files.length} glyphs, but this command takes only one; give the path of its file`,
        )
      const replaces = await glyphMeant(client, text)
      const document = await client.ask(addGlyph, { glyph: await readGlyph(files[0]!, adding(client)), replaces })
      await io.document(document, () => addedText(io, document))
    })
  examples(command, 'kairos glyph update box bootstrap/glyphs/box.md')
}

function registerShare(glyph: Command, io: Io): void {
  const command = glyph
    .command('share <glyph>')
    .addArgument(new Argument('<audience>', 'who outside the cell may read it').choices(AUDIENCES))
    .description('share a glyph and its media with the mesh, or make it private again')
    .action(async (text: string, share: GlyphAudience) => {
      const client = createClient(io)
      const { glyph } = await client.ask(getGlyph, { path: await glyphMeant(client, text) })
      const document = await client.ask(addGlyph, { glyph, share })
      await io.document(
        document,
        () => `${printable(glyph.name)} is ${share === 'mesh' ? 'shared with the mesh' : 'private'}`,
      )
    })
  examples(command, 'kairos glyph share box mesh', 'kairos glyph share box none')
}

function registerExport(glyph: Command, io: Io): void {
  const command = staleFlag(glyph.command('export <glyph>'), io)
    .description('write a glyph and its media to a new folder, which `glyph add` accepts unchanged')
    .option('-o, --output <path>', 'the output folder; by default the glyph’s name')
    .action(async (text: string, { output }: { output?: string }) => {
      const client = createClient(io)
      const document = await client.ask(getGlyph, { path: await glyphMeant(client, text) })
      const { cid, glyph } = document
      const target = output ?? fileNameOf(document)
      await createWhole(target, async (place) => {
        await mkdir(place)
        await writeNew(join(place, GLYPH_FILE), [Buffer.from(formatGlyph(glyph))])
        for (const { name, cid: path } of glyph.media ?? [])
          await writeNew(join(place, name), client.bytes(readContent, { path }))
      })
      await io.document({ cid, output: target }, () => `saved to ${printable(target)}`)
    })
  examples(command, 'kairos glyph export resonance -o mine')
}
