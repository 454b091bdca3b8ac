import { kairos } from '../../../protocols/shared/advice.ts'
import { createClient } from '../../base/cli/client.ts'
import { widthOf } from '../../base/cli/io.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { peerFlag } from '../../base/cli/peer-flag.ts'
import { countArgument, examples, longFlag, type Register } from '../../base/cli/program.ts'
import { createStatusLine, percent } from '../../base/cli/progress.ts'
import { humanSize, list } from '../../base/cli/text.ts'
import { atFlag } from '../pins/index.ts'
import type { UsageEntry, UsageTotal } from './routes.ts'
import { usageRows } from './usage.ts'

export const register: Register = (program, io) => {
  const command = atFlag(longFlag(program.command('du [name]'), io))
    .description('show what takes the room on this node, and what dropping each thing would free')
    .option(
      '--limit <count>',
      'how many entries to list; the others are added up (40 by default)',
      countArgument(1, 100_000),
    )
    .action(async (text: string | undefined, flags: { limit?: number; at?: string }) => {
      const [line, entries] = [createStatusLine(io), [] as UsageEntry[]]
      for await (const row of usageRows(createClient(io), text, flags)) {
        if (row.type === 'progress') line.show(() => `${percent(row.pins, row.totalPins)} of the pins measured`)
        else line.clear()
        if (io.flags.json) await io.row(row, () => '')
        else if (row.type === 'entry') entries.push(row)
        else if (row.type === 'total') await io.write(`${entriesText(entries, widthOf(io))}${totalText(row)}`)
      }
    })
  examples(peerFlag(command, io), 'kairos du', 'kairos du survey')
}

function entriesText(entries: readonly UsageEntry[], width: number | undefined): string {
  if (entries.length === 0) return ''
  const rows = entries.map(({ kind, name, number, cid = '', pins, bytes, ownBytes }) => [
    humanSize(bytes),
    humanSize(ownBytes),
    number === undefined ? kind : `${kind} ${number}`,
    kind === 'folder' && width !== undefined ? name.slice(0, 12) : name,
    pins === 0 ? '-' : String(pins),
    cid,
  ])
  return `${narrowTable(['SIZE', 'FREES', 'KIND', 'NAME', 'PINS', 'CID'], rows, width, { ids: ['CID'], drop: ['PINS'] })}\n`
}

function totalText({ bytes, ownBytes, sharedBytes, unpinnedBytes }: UsageTotal): string {
  const shared: [string, string] = ['shared', `${humanSize(sharedBytes)}, which dropping one entry does not free`]
  if (ownBytes !== undefined)
    return list([shared, ['total', `${humanSize(bytes)}, of which dropping all frees ${humanSize(ownBytes)}`]])
  return list([
    shared,
    ['not pinned', `${humanSize(unpinnedBytes)}, which ${kairos('repo gc')} frees`],
    ['total', humanSize(bytes)],
  ])
}
