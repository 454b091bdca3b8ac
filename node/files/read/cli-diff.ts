import { existsSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { createStatusLine } from '../../base/cli/progress.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { humanSize, printable, shellWord } from '../../base/cli/text.ts'
import { Omissions, type DiffRow } from '../content/index.ts'
import { atFlag, contentToRead } from '../pins/index.ts'
import {
  diffTrees,
  keeperOf,
  progressText,
  ruleFlags,
  type Rules,
  type Side,
  type TreeProgress,
} from '../trees/index.ts'

export const register: Register = (program, io) => {
  const command = ruleFlags(atFlag(staleFlag(program.command('diff <from> <to>'), io), 'for the first name'))
    .description('list what differs between two versions or CIDs, or between one of them and a ./directory')
    .action(async (from: string, to: string, { at, ...rules }: Rules & { at?: string }) => {
      const [client, line, omitted] = [createClient(io), createStatusLine(io), new Omissions()]
      const sides = await Promise.all([sideOf(client, io, from, at), sideOf(client, io, to)])
      // Only one side may be local, so a bare word beside a local path is not in doubt.
      for (const text of sides.every((side) => typeof side === 'string') ? new Set([from, to]) : [])
        if (isHere(text, text === from ? at : undefined))
          io.note(printable(`${text} means what is stored; the local one is ${shellWord(`./${text}`)}`))
      const report = (progress: TreeProgress): void => line.show(() => progressText(progress))
      const context = { client, keeper: keeperOf(io), signal: io.signal, report }
      const counts = { added: 0, changed: 0, removed: 0, renamed: 0 }
      try {
        for await (const row of diffTrees(context, ...sides, rules, omitted)) {
          counts[row.change]++
          // In a terminal, the rows themselves show the progress.
          if (io.stdout.isTTY) line.clear()
          else report({ step: 'diff', done: counts.added + counts.changed + counts.removed + counts.renamed })
          await io.row(row, () => describe(row))
        }
      } finally {
        line.clear()
      }
      const told = Object.entries(counts).flatMap(([change, count]) => (count === 0 ? [] : `${count} ${change}`))
      if (io.flags.json === undefined) io.note(told.join(', ') || 'no differences')
      for (const text of omitted.describe()) io.note(printable(text))
    })
  examples(command, 'kairos diff @survey~1 @survey', 'kairos diff survey survey --at 7d', 'kairos diff survey ./survey')
}

const isStored = (text: string, at?: string): boolean =>
  at !== undefined || isNamed(text) || contentPath(text) !== undefined
const isHere = (text: string, at?: string): boolean => !isStored(text, at) && existsSync(text)

/** A bare word may be both a name and a directory. It is the name if there is one. */
async function sideOf(client: Client, io: Io, text: string, at?: string): Promise<Side> {
  if (!isStored(text, at) && (/^\.\.?([/\\]|$)/.test(text) || isAbsolute(text) || (isHere(text) && text.endsWith('/'))))
    return { path: text }
  try {
    return await contentToRead(client, io, text, at)
  } catch (error) {
    if (isHere(text, at) && /^E_(CID_INVALID|NAME_UNKNOWN)$/.test(codeOf(error))) return { path: text }
    throw error
  }
}

function describe({ change, path, from, before, after }: DiffRow): string {
  const { type, size, link } = (after ?? before)!
  const name = printable(path || '.') + (type === 'directory' ? '/' : '')
  const sizes = before && after && before.size !== size ? `${humanSize(before.size)} -> ` : ''
  const detail = {
    file: `  (${sizes}${humanSize(size)})`,
    symlink: `  (link to ${printable(link ?? '')})`,
    directory: '',
  }
  return `${change.padEnd(7)}  ${from === undefined ? '' : `${printable(from)} -> `}${name}${detail[type]}`
}
