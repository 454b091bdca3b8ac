import { atFlag, contentToRead } from '../pins/index.ts'
import { createClient } from '../../base/cli/client.ts'
import { widthOf } from '../../base/cli/io.ts'
import { examples, longFlag, type Register } from '../../base/cli/program.ts'
import { createStatusLine } from '../../base/cli/progress.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { counted, humanSize, printable } from '../../base/cli/text.ts'
import { describeAttributes, listDirectory, type LsRow } from '../content/index.ts'

const SIZE_WIDTH = 9
/** A terminal needs this many columns to show both a CID and a name. */
const LEAST_WITH_CIDS = 100

export const register: Register = (program, io) => {
  const command = atFlag(staleFlag(longFlag(program.command('ls <cid>'), io), io))
    .description('list a directory (a CID or a name, with a path below it); -l also shows stored modes and times')
    .option('-r, --recursive', 'list the whole tree, and say how large it is')
    .action(async (text: string, { recursive, at }: { recursive?: true; at?: string }) => {
      const client = createClient(io)
      const hasCids = (widthOf(io) ?? Infinity) >= LEAST_WITH_CIDS
      let [files, bytes] = [0, 0]
      const [path, line] = [await contentToRead(client, io, text, at), createStatusLine(io)]
      using _ = { [Symbol.dispose]: line.clear }
      for await (const row of client.rows(listDirectory, { path, recursive })) {
        // In a terminal, the rows themselves show the progress.
        if (!io.stdout.isTTY) line.show(() => `listed ${counted(files, 'file')}`)
        if (row.type === 'file') [files, bytes] = [files + 1, bytes + row.size]
        await io.row(row, () => `${hasCids ? `${row.cid}  ` : ''}${describe(row, io.isLong === true)}`)
      }
      line.clear()
      if (recursive && io.flags.json === undefined) io.note(`${counted(files, 'file')}, ${humanSize(bytes)}`)
      if (!hasCids && io.flags.json === undefined) io.note('(-l shows the CIDs)')
    })
  examples(
    command,
    'kairos ls bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e',
    'kairos ls -r @survey',
    'kairos ls -l bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e',
  )
}

function describe({ type, size, name, ...attributes }: LsRow, isLong: boolean): string {
  const stored = isLong ? describeAttributes(attributes).map(([, text]) => `${text}  `) : []
  const shown = type === 'directory' ? '-' : humanSize(size)
  return `${shown.padStart(SIZE_WIDTH)}  ${stored.join('')}${printable(name)}${type === 'directory' ? '/' : ''}`
}
