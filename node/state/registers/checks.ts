import { shellWord } from '../../base/cli/text.ts'
import { bad, good, warning, type Finding } from '../../base/host/findings.ts'
import type { Replication } from './replication.ts'
import { fullName, type Space } from './spaces.ts'
import type { Views } from './views.ts'

const CHECK = 'registers'

export function checksOf(spaces: readonly Space[], views: Views, replication: Replication): Finding[] {
  if (spaces.length === 0) return []
  const findings = spaces.flatMap((space) => problemsOf(space, views, replication.intake.refusals.get(space.id)))
  const { length } = replication.neighbours()
  const summary = `spaces on this node: ${spaces.length}; connected replicas: ${length}`
  return findings.length > 0 ? findings : [good(CHECK, summary)]
}

function problemsOf(space: Space, views: Views, limit: string | undefined): Finding[] {
  const { label, name, replica } = space
  const findings: Finding[] = []
  for (const [writer, forks] of Map.groupBy(replica.forks(), (fork) => fork.writer)) {
    const path = `${label}/${forks[0]!.key}`
    const where = forks.length === 1 ? path : `${path} and ${forks.length - 1} more keys`
    const message = `${views.nameOf(writer)} has reused a counter in ${where}: it was restored, or two machines have its key`
    const remedy = `both values are kept; choose one with \`kairos reg observe ${shellWord(path)}\``
    findings.push(bad(CHECK, message, remedy))
  }
  if (label !== name) {
    const message = `two spaces are called ${name}; on this node, the one that ${space.writers.join(', ')} may write is ${label}`
    findings.push(warning(CHECK, message, `name spaces like ${fullName(space)}, which means the same on every node`))
  }
  if (replica.waitingCount > 0) {
    const message = `${replica.waitingCount} writes in ${label} wait for earlier writes that this node lacks`
    findings.push(warning(CHECK, message, `connect this node to a node of ${space.writers.join(' or ')}`))
  }
  if (limit !== undefined) {
    const message = `this node has refused writes of others in ${label}, which has reached the limit of ${limit}`
    findings.push(bad(CHECK, message, 'shorten or delete values, or move to another space'))
  }
  return findings
}
