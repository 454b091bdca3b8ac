import { counted, humanDuration, humanSize, printable, table } from '../../base/cli/text.ts'
import type { GuestDocument, HostingDocument } from './schemas.ts'

export function allowedText({ cell, spaceBytes, usedBytes, retainSeconds }: GuestDocument): string {
  const kept = `what it releases stays for ${humanDuration(retainSeconds)}`
  return `${cell} may keep ${humanSize(spaceBytes)} here, and uses ${humanSize(usedBytes)}; ${kept}`
}

export function removedText({ cell, roots, usedBytes, ends }: GuestDocument): string {
  if (roots === 0) return `${cell} is no longer hosted, and nothing of it is pinned`
  return `${cell} is no longer hosted; its ${humanSize(usedBytes)} stay until ${ends}, unless you repeat this with --now`
}

export function hostingText({ guests, hosts }: HostingDocument): string {
  if (guests.length + hosts.length === 0)
    return 'this cell has no guests and no hosts; see `kairos host allow` and `kairos pin add --with`'
  const size = (bytes: number | null): string => (bytes === null ? '-' : humanSize(bytes))
  const guestRows = guests.map(({ cell, usedBytes, spaceBytes, roots, retainSeconds, ends }) => [
    cell,
    size(usedBytes),
    size(spaceBytes),
    counted(roots, 'root'),
    ends === null ? humanDuration(retainSeconds) : `until ${ends}`,
  ])
  const hostRows = hosts.map(({ cell, usedBytes, spaceBytes, held, copies }) => [
    cell,
    size(usedBytes),
    size(spaceBytes),
    `${held} of ${copies}`,
  ])
  const problems = hosts.flatMap(({ problem }) => (problem === null ? [] : `${printable(problem)}\n`))
  return [
    ...(guests.length === 0 ? [] : [table(['GUEST', 'USED', 'SPACE', 'HOLDS', 'RETAINED'], guestRows)]),
    ...(hosts.length === 0 ? [] : [table(['HOST', 'USED', 'SPACE', 'HELD'], hostRows) + problems.join('')]),
  ].join('\n')
}
