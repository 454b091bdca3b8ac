import type { Command } from 'commander'
import { exportPins, importPins, type PinImportRow, replicationFlags } from '../pins/index.ts'
import { access } from 'node:fs/promises'
import { EXIT } from '../../base/host/error-kinds.ts'
import { createClient } from '../../base/cli/client.ts'
import { STDOUT, writeOutput } from '../../base/cli/output.ts'
import { readInput, readStdin } from '../../base/cli/input.ts'
import type { Io } from '../../base/cli/io.ts'
import { exportedNames, NameImport } from './state-file.ts'
import { examples, listArgument, type Register } from '../../base/cli/program.ts'
import { createStatusLine, rate } from '../../base/cli/progress.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { printable } from '../../base/cli/text.ts'

export const register: Register = (program, io) => {
  const state = program.command('state').description('export or import the pinset and names as JSON lines')
  examples(state, 'kairos state export -o pins.jsonl')
  registerExport(state, io)
  registerImport(state, io)
}

function registerExport(state: Command, io: Io): void {
  const command = staleFlag(state.command('export'), io)
    .description('export every pin, oldest first, and then every name, one per line')
    .option('-o, --output <file>', 'the output file; stdout by default')
    .action(async ({ output = STDOUT }: { output?: string }) => {
      const client = createClient(io)
      const lines = { pins: client.rows(exportPins), names: exportedNames(client) }
      const counted = { pins: 0, names: 0 }
      if (!(await writeOutput(io, output, encoded(lines, counted), { isText: true }))) return
      const { pins, names } = counted
      const named = names === 0 ? {} : { names }
      const text = `saved ${pins} pins${names === 0 ? '' : ` and ${namesText(names)}`} to ${output}`
      await io.document({ output, pins, ...named }, () => text)
    })
  examples(command, 'kairos state export -o pins.jsonl', 'kairos state export | head -1')
}

type Kind = 'pins' | 'names'

async function* encoded(
  lines: Record<Kind, AsyncIterable<object>>,
  counted: Record<Kind, number>,
): AsyncIterable<Uint8Array> {
  for (const kind of ['pins', 'names'] as const) {
    for await (const row of lines[kind]) {
      if (!('hasNewer' in row)) counted[kind]++
      yield Buffer.from(`${JSON.stringify(row)}\n`)
    }
  }
}

interface ImportFlags {
  rmin?: number
  rmax?: number
  allocations?: string[]
}

function registerImport(state: Command, io: Io): void {
  const command = state
    .command('import <file>')
    .description(
      'import pins and names from an export of Kairos, IPFS Cluster or Kubo; - reads stdin; exit code 4 if a line is refused',
    )
  replicationFlags(command)
    .option(
      '--allocations <peers>',
      'replace the allocations in the file with these (comma-separated); "" allocates afresh',
      listArgument,
    )
    .action((file: string, flags: ImportFlags) => importFile(io, file, flags))
  examples(
    command,
    'kairos state export -o pins.jsonl && kairos state import pins.jsonl --rmin 1 --rmax 2',
    'kairos state export | kairos state import - --allocations ""',
    'ipfs-cluster-ctl pin ls --enc=json | kairos state import - --rmin 1 --rmax 2',
    'ipfs pin ls --type=recursive | kairos state import -',
  )
}

async function importFile(io: Io, file: string, { rmin, rmax, allocations }: ImportFlags): Promise<void> {
  const line = createStatusLine(io)
  const started = performance.now()
  const query = { replicationMin: rmin, replicationMax: rmax, allocations }
  if (file !== '-') await access(file)
  const chunks = file === '-' ? readStdin(io) : readInput(file, io.signal)
  const client = createClient(io)
  const names = new NameImport(client)
  const body = { type: 'application/x-ndjson', chunks: names.take(chunks) }
  for await (const row of client.upload(importPins, query, body)) {
    if (row.type === 'progress') line.show(() => progressText(row.imported, started))
    if (row.type === 'progress' && !io.flags.json) continue
    line.clear()
    if (row.type === 'end' && row.refused > 0) io.exitCode = EXIT.refused
    await io.row(row, () => importText(row))
  }
  await names.send()
  if (names.refused.length > 0) io.exitCode = EXIT.refused
  for (const row of [...names.replaced, ...names.refused]) await io.row(row, () => importText(row))
  const { imported, refused } = names
  if (imported + refused.length === 0) return
  const end = { type: 'names', imported, refused: refused.length }
  await io.row(end, () => `${namesText(imported)} imported${refused.length === 0 ? '' : `, ${refused.length} refused`}`)
}

function progressText(imported: number, started: number): string {
  return `${imported} imported, ${Math.round(rate(imported, started))}/s`
}

function namesText(count: number): string {
  return count === 1 ? '1 name' : `${count} names`
}

function importText(row: PinImportRow): string {
  if (row.type === 'refused') return printable(`line ${row.line}: ${row.cid} ${row.code}: ${row.message}`)
  if ('line' in row) return printable(`line ${row.line}: ${row.cid} ${row.type}: ${row.message}`)
  if (row.type === 'progress') return `${row.imported} imported`
  const others = [
    [row.replaced, 'of them over a pin that was there'],
    [row.skipped, 'skipped as expired'],
    [row.refused, 'refused'],
    [row.indirect, 'indirect left out: pins above them keep them'],
  ] as const
  return [`${row.imported} imported`, ...others.flatMap(([count, what]) => (count ? [`${count} ${what}`] : []))].join(
    ', ',
  )
}
