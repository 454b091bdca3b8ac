import type { Command } from 'commander'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { readAtMost } from '../../../protocols/shared/read-bytes.ts'
import { readInput } from '../../base/cli/input.ts'
import { repeatedArgument } from '../../base/cli/program.ts'
import type { ScanOptions } from '../content/index.ts'

/** Says which files of a directory count. */
export interface Rules {
  /** Includes names that begin with a dot. */
  hidden?: boolean | undefined
  /** Follows symbolic links. */
  dereference?: boolean | undefined
  /** Leaves out the paths that match, as in .gitignore. */
  ignore?: readonly string[] | undefined
  /** A file with more such patterns. */
  ignoreRulesPath?: string | undefined
}

export function ruleFlags(command: Command): Command {
  return command
    .option('-H, --hidden', 'include names that begin with a dot')
    .option('--dereference', 'follow symbolic links instead of taking the links')
    .option('--ignore <pattern>', 'leave out the paths that match, as in .gitignore; may be repeated', repeatedArgument)
    .option('--ignore-rules-path <file>', 'leave out the paths that the rules in this file match')
}

/** The patterns come after the rules of the file, so they have the last word. */
export async function readRules(rules: Rules, signal: AbortSignal): Promise<ScanOptions> {
  const { hidden = false, dereference = false, ignore = [], ignoreRulesPath: file } = rules
  if (file === undefined && ignore.length === 0) return { hidden, dereference, signal }
  const { parseIgnores, rulesIn, MAX_IGNORE_BYTES } = await import('../../base/storage/ignore.ts')
  const bytes = file === undefined ? Buffer.of() : await readAtMost(readInput(file, signal), MAX_IGNORE_BYTES, file)
  try {
    return { hidden, dereference, signal, ignores: parseIgnores([rulesIn(bytes, file ?? ''), ...ignore].join('\n')) }
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', messageOf(cause))
  }
}
