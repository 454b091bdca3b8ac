// What `add`, `pin rm` and the verbs of names say about versions.
import { InvalidArgumentError } from 'commander'
import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { advise, forThisNode, type Io } from '../../../base/cli/io.ts'
import { counted, printable, someOf } from '../../../base/cli/text.ts'
import { parseKeep } from '../keep.ts'
import { nameWord } from '../plain-name.ts'
import type { PinRemovalDocument, VersionOutcome } from '../schemas.ts'

/** More names than this are counted, and not listed. */
const MAX_TOLD = 3

export function keepArgument(text: string): string {
  if (parseKeep(text) !== undefined) return text
  throw new InvalidArgumentError('Give a number of versions such as 5, a time such as 30d, or all.')
}

const warn = (io: Io, text: string): void => void io.stderr.write(`warning: ${printable(text)}\n`)

/** @param isBrief - says only what the person may not expect */
export function tellOfVersions(io: Io, all: readonly [cid: string, outcome: VersionOutcome][], isBrief: boolean): void {
  for (const [cid, outcome] of all) tellSurprises(io, cid, outcome)
  const later = all.map(([, outcome]) => outcome).filter(({ number = 1, isNew }) => isNew && number > 1)
  if (isBrief || io.flags.json) return
  if (later.length > MAX_TOLD) return io.note(printable(`${someOf(later.map(({ name }) => name))} have new versions.`))
  for (const { name, number, dropped } of later) {
    const earlier =
      dropped === undefined
        ? suggest`${command('name history', [nameWord(name)])} lists the earlier versions`
        : `it has dropped ${counted(dropped, 'old version')}`
    advise(io, suggest`${printable(name)} is now at version ${number!}; ${earlier}`.text)
  }
}

export function tellSurprises(
  io: Io,
  cid: string,
  { name, left, setName, cameFrom, lostAccess = [], endedKeepers = [] }: VersionOutcome,
): void {
  if (left === 'others')
    warn(
      io,
      `${cid} is pinned, but it is no version of ${name}, because somebody else has written that name. Give it another with --name.`,
    )
  if (setName !== undefined && (left === 'set' || setName !== name))
    warn(
      io,
      `${setName} was not moved, because it is set, shared or published. Its readers still get the earlier version. To move it, run ${forThisNode(io, kairos(`name set ${setName} ${cid}`))}.`,
    )
  if (cameFrom !== undefined)
    warn(
      io,
      `The earlier version of ${name} came from ${cameFrom}, and is still kept. Give this one another --name to keep the two apart.`,
    )
  if (lostAccess.length > 0)
    warn(
      io,
      `${name} is no longer shared with ${lostAccess.join(', ')}, because the new list replaces the earlier one.`,
    )
  const onlyReaders = endedKeepers.filter((cell) => !lostAccess.includes(cell))
  if (onlyReaders.length > 0)
    warn(io, `The copies of ${name} at ${onlyReaders.join(', ')} end, because the new list replaces the earlier one.`)
}

export function droppedText(versions: NonNullable<PinRemovalDocument['versions']>): string[] {
  return versions.map(({ name, dropped, now }) =>
    printable(
      now === null
        ? `removed the name ${name}`
        : `dropped ${counted(dropped, 'version')} of ${name}, which now means ${now}`,
    ),
  )
}
