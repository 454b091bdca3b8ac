import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { forThisNode, type Io } from '../../../base/cli/io.ts'
import { counted, humanDuration, humanSize, printable, table } from '../../../base/cli/text.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { offerText } from '../../../mesh/membership/index.ts'
import type { freeReleased } from './routes.ts'
import { EVERY_OPERATOR, type Released, type TenantDocument, type HostingDocument } from './schemas.ts'

export function allowedText({ cell, spaceBytes, usedBytes, retainSeconds }: TenantDocument): string {
  if (cell === EVERY_OPERATOR) return offerText(spaceBytes)
  const kept = `what it releases stays for ${humanDuration(retainSeconds)}`
  return `${cell} may keep ${humanSize(spaceBytes)} here, and uses ${humanSize(usedBytes)}; ${kept}`
}

export function removedText({ cell, roots, usedBytes, ends }: TenantDocument): string {
  if (cell === EVERY_OPERATOR)
    return `no further operator gets space here; ${kairos('host ls')} lists those that have some`
  if (roots === 0) return `${cell} is no longer hosted, and nothing of it is pinned`
  return `${cell} is no longer hosted; its ${humanSize(usedBytes)} stay until ${ends}, unless you repeat this with --now`
}

export function freedText({ cell, freed, usedBytes, spaceBytes }: DocumentOf<typeof freeReleased>): string {
  const uses = `${cell} uses ${humanSize(usedBytes)} of ${humanSize(spaceBytes)}`
  if (freed.roots === 0) return `nothing that ${cell} has released is kept here; ${uses}`
  return `unpinned ${counted(freed.roots, 'released version')}, which frees ${humanSize(freed.bytes)}; ${uses}`
}

/** The tenant and the host get the same lines. */
function releasedText({ count, first, until }: Released, where: string, advice: string): string {
  const rows = first.map(({ subject, cid, until: end }) => [
    subject === cid ? cid : `${cid} of ${subject.slice(0, 19)}`,
    end,
  ])
  const more = count > first.length ? `and ${count - first.length} more, of which the last stays until ${until}\n` : ''
  return `${table([`RELEASED ${where}`, 'STAYS UNTIL'], rows)}${more}${advice}\n`
}

export function hostingText(io: Io, { guests: tenants, hosts, formerHosts = [], offerBytes }: HostingDocument): string {
  const here = (line: string): string => forThisNode(io, kairos(line))
  if (tenants.length + hosts.length + formerHosts.length === 0 && !offerBytes)
    return `this cell has no tenants and no hosts; see ${here('host allow')} and ${here('pin add --with')}`
  const size = (bytes: number | null): string => (bytes === null ? '-' : humanSize(bytes))
  const tenantRows = tenants.map(({ cell, usedBytes, spaceBytes, roots, retainSeconds, ends, released }) => [
    cell,
    size(usedBytes),
    size(spaceBytes),
    released ? `${roots - released.count} current, ${released.count} released` : counted(roots, 'root'),
    ends === null ? humanDuration(retainSeconds) : `until ${ends}`,
  ])
  const hostRows = hosts.map(({ cell, usedBytes, spaceBytes, held, copies, released }) => [
    cell,
    size(usedBytes),
    size(spaceBytes),
    `${held} of ${copies}${released ? ` current, ${released.count} released` : ''}`,
  ])
  const problems = hosts.flatMap(({ problem }) => (problem === null ? [] : `${printable(problem)}\n`))
  return [
    ...(tenants.length === 0 ? [] : [table(['TENANT', 'USED', 'SPACE', 'HOLDS', 'RETAINED'], tenantRows)]),
    ...(hosts.length === 0 ? [] : [table(['HOST', 'USED', 'SPACE', 'HELD'], hostRows) + problems.join('')]),
    ...tenants.flatMap(({ cell, released }) =>
      released ? releasedText(released, `BY ${cell}`, `${here(`host free ${cell}`)} frees their room now.`) : [],
    ),
    ...[...hosts, ...formerHosts].flatMap(({ cell, released }) =>
      released
        ? releasedText(
            released,
            `AT ${cell}`,
            suggest`The operator of ${cell} can free their room with ${elsewhere('host free', [], { on: 'cells' })}.`
              .text,
          )
        : [],
    ),
    ...(offerBytes ? [forThisNode(io, offerText(offerBytes))] : []),
  ].join('\n')
}
