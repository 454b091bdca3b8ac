import type { Command, CommanderError } from 'commander'
import { CodedError, codeOf, messageOf, plainReasonOf } from '../../../protocols/shared/errors.ts'
import { EXIT } from '../host/error-kinds.ts'
import { errorBody, kindOf } from '../host/errors.ts'
import { styled, colours, forThisNode, type Io } from './io.ts'
import { printable } from './text.ts'
import { helpFor } from './typed-words.ts'

/**
 * commander's complaint in our shape. Its suggestion, `(Did you mean …?)`, becomes the hint.
 *
 * @param verb - that was called, or the program itself
 */
export function usageError(error: CommanderError, verb: Command): CodedError {
  const help = helpFor(verb)
  if (error.code === 'commander.help') return new CodedError('E_USAGE', 'a verb is missing', { hint: help })
  const [said = '', suggestion] = error.message.replace(/^error: /, '').split('\n')
  // As it says it of an option.
  const message = said.replace(
    /^command-argument value ('.*') is invalid for argument '[^']*'/,
    'argument $1 is invalid',
  )
  const hint = suggestion?.replace(/^\((.*)\)$/, '$1') ?? help
  return new CodedError('E_USAGE', message, { hint, cause: error })
}

/**
 * Says on stderr what happened, why, and what to do next. The stack only with `--debug`: it means
 * nothing to a person who mistyped something.
 *
 * @returns the exit code
 */
export function report(io: Io, given: unknown): number {
  const error = ofFile(given)
  const { exit } = kindOf(error)
  if (io.flags.json) io.stderr.write(`${JSON.stringify(errorBody(error))}\n`)
  else if (exit !== EXIT.interrupted) io.stderr.write(describe(io, error))
  if (io.flags.debug && given instanceof Error) io.stderr.write(`${given.stack}\n`)
  return exit
}

function explainMissing(path: string): string | undefined {
  if (path === '-') return 'to read from a pipe, give /dev/stdin in place of -'
  // Node has replaced such bytes in arguments and in the working directory.
  return path.includes('\uFFFD')
    ? 'a name in this path is not valid UTF-8: rename it, or choose another path'
    : undefined
}

const FILE_HINTS: Readonly<Record<string, string>> = {
  ENOENT: 'check the spelling of the path',
  ENOTDIR: 'check the path: a part of it is not a directory',
  EISDIR: 'name a file: this is a directory',
  EACCES: 'give this user permission, or choose another path',
  EPERM: 'give this user permission, or choose another path',
  EROFS: 'choose a writable path',
  ENOSPC: 'free some space, or choose another path',
}

/** What the system says of a path that the user gave: `ENOENT: no such file or directory, open '/x'` is no sentence. */
function ofFile(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof CodedError) return error
  const { code = '', path } = error as NodeJS.ErrnoException
  if (path === undefined) return error
  const hint = (code === 'ENOENT' && explainMissing(path)) || FILE_HINTS[code]
  if (hint === undefined) return error
  return new CodedError('E_IO', `${path}: ${plainReasonOf(error)}`, { hint })
}

function describe(io: Io, error: unknown): string {
  const { code, message, hint, actions = [] } = errorBody(error).error
  const why = error instanceof Error && error.cause instanceof Error ? causes(error.cause, message) : ''
  // Some errors say in their one sentence what to do: once is enough.
  // Under `--peer` the other node gives the hints, unless it cannot be reached.
  const giver = code === 'E_PEER_UNREACHABLE' ? { flags: io.flags, env: io.env } : io
  const next =
    hint === undefined || message.includes(hint) ? '' : `  ${printable(forThisNode(giver, { text: hint, actions }))}\n`
  // A configuration and the file of a glyph have their faults on a line each. Elsewhere a line break may come from a peer.
  const lines = /^E_(CONFIG|GLYPH_FILE)/.test(code) ? message.split('\n') : [message]
  return `${styled(colours(io, io.stderr), 'red', 'error')} ${code}: ${lines.map(printable).join('\n  ')}${why}\n${next}`
}

function causes(cause: Error, message: string): string {
  const [said, code] = [messageOf(cause), codeOf(cause)]
  // The system's sentence would repeat a code such as ECONNREFUSED, and the address or path with it.
  const text = message.includes(code) && said.includes(code) ? plainReasonOf(cause) : said
  return message.includes(text) || text.includes(message) || cause.name === 'CommanderError'
    ? ''
    : ` (${printable(text)})`
}
