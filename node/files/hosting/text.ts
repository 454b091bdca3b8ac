import { counted, humanDuration, humanSize, printable, table } from '../../base/cli/text.ts'
import { offerText } from '../../mesh/membership/index.ts'
import { EVERY_OPERATOR, type TenantDocument, type HostingDocument } from './schemas.ts'

export function allowedText({ cell, spaceBytes, usedBytes, retainSeconds }: TenantDocument): string {
  if (cell === EVERY_OPERATOR) return offerText(spaceBytes)
  const kept = `what it releases stays for ${humanDuration(retainSeconds)}`
  return `${cell} may keep ${humanSize(spaceBytes)} here, and uses ${humanSize(usedBytes)}; ${kept}`
}

export function removedText({ cell, roots, usedBytes, ends }: TenantDocument): string {
  if (cell === EVERY_OPERATOR) return 'no further operator gets space here; `kairos host ls` lists those that have some'
  if (roots === 0) return `${cell} is no longer hosted, and nothing of it is pinned`
  return `${cell} is no longer hosted; its ${humanSize(usedBytes)} stay until ${ends}, unless you repeat this with --now`
}

export function hostingText({ guests: tenants, hosts, offerBytes }: HostingDocument): string {
  if (tenants.length + hosts.length === 0 && !offerBytes)
    return 'this cell has no tenants and no hosts; see `kairos host allow` and `kairos pin add --with`'
  const size = (bytes: number | null): string => (bytes === null ? '-' : humanSize(bytes))
  const tenantRows = tenants.map(({ cell, usedBytes, spaceBytes, roots, retainSeconds, ends }) => [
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
    ...(tenants.length === 0 ? [] : [table(['TENANT', 'USED', 'SPACE', 'HOLDS', 'RETAINED'], tenantRows)]),
    ...(hosts.length === 0 ? [] : [table(['HOST', 'USED', 'SPACE', 'HELD'], hostRows) + problems.join('')]),
    ...(offerBytes ? [offerText(offerBytes)] : []),
  ].join('\n')
}
