import type { Command } from 'commander'
import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { printable } from '../../base/cli/text.ts'
import { readTime } from '../../base/cli/time-argument.ts'
import { RESOLVE } from './endpoints.ts'
import type { resolveName } from './name-routes.ts'
import type { Resolved } from './name-schemas.ts'

/** Others may decide what a set name points to, so the node must still see that it is a name. */
const forNode = (text: string, { kind, path }: Resolved): string => (kind === 'set' ? `@${text.trimStart()}` : path)

/**
 * Has the node resolve what a user typed for a CID: a name, a label, or the beginning of a CID as tables show it.
 *
 * @returns what the API takes: `CID[/path]`, or `@NAME[/path]`
 */
export async function contentMeant(client: Client, text: string, at?: string): Promise<string> {
  if (at !== undefined) return (await client.ask<typeof resolveName>(RESOLVE, { path: text || ' ', at })).path
  if (isNamed(text)) return text.trimStart()
  return contentPath(text) ?? forNode(text, await client.ask<typeof resolveName>(RESOLVE, { path: text || ' ' }))
}

/** Like `contentMeant`, for verbs that only read. Without a quorum, it goes by the versions that the node knows, and says so. */
export async function contentToRead(client: Client, io: Io, text: string, at?: string): Promise<string> {
  const known = at === undefined && !isNamed(text) ? contentPath(text) : undefined
  if (known !== undefined) return known
  const found = await client.ask<typeof resolveName>(RESOLVE, { path: text || ' ', at, mayBeOld: true })
  if (found.unsure !== undefined) io.note(printable(`a newer version of ${text} may exist, because ${found.unsure}`))
  if ((at ?? found.unsure) !== undefined) return found.path
  return isNamed(text) ? text.trimStart() : forNode(text, found)
}

/** commander's parser for a version: its number, or a time. */
export const atArgument = (text: string): string => (/^\d+$/.test(text) ? text : new Date(readTime(text)).toISOString())

/** For the verbs whose name is optional. @throws {CodedError} E_USAGE without a name */
export function nameForAt(text: string | undefined): string {
  if (text === undefined) throw new CodedError('E_USAGE', '--at needs a name')
  return text
}

export function atFlag(command: Command, subject = 'for a name'): Command {
  return command.option(
    '--at <version>',
    `${subject}, the version with this number, or that of a time such as 7d or 2030-01-31`,
    atArgument,
  )
}
