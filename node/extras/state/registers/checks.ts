import { command, elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { advice, bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import { archivedBytes, MAX_ARCHIVED_BYTES, OWN_LIMITS, storedBytes } from './limits.ts'
import type { Replication } from './replication.ts'
import { fullName, type Space, type Spaces } from './spaces.ts'
import type { Views } from './views.ts'

const CHECK = 'registers'
const NEARLY = 0.9

type HasLeft = (cell: string) => boolean

export function checksOf(held: Spaces, views: Views, replication: Replication, hasLeft: HasLeft): Finding[] {
  const spaces = held.all()
  const findings = roomForRemovals(held.removals)
  if (spaces.length === 0) return findings
  findings.push(...spaces.flatMap((space) => problemsOf(space, views, replication.intake.refusalIn(space), hasLeft)))
  findings.push(...roomOf(spaces))
  for (const space of spaces)
    if (space.writers.every(hasLeft)) findings.push(noteOrphan(space))
    else if (replication.isWithheld(space)) findings.push(noteWithheld(space, hasLeft))
  const { length } = replication.neighbours()
  const summary = `spaces on this node: ${spaces.length}; connected replicas: ${length}`
  return findings.length > 0 ? findings : [good(CHECK, summary)]
}

export const adviceOnOrphan = (label: string): string =>
  `its values stay readable; to go on, make a space with ${kairos('space create NAME')}, copy what ${kairos(`reg ls ${label}`)} lists, and then run ${kairos(`space rm ${label} --force`)}`

function noteOrphan({ label, writers }: Space): Finding {
  return advice(
    CHECK,
    `nobody can write ${label} any more, because ${writers.join(' and ')} left the mesh`,
    adviceOnOrphan(label),
  )
}

function noteWithheld({ label, name, writers }: Space, hasLeft: HasLeft): Finding {
  const remedy = suggest`ask the operator of ${writers.filter((cell) => !hasLeft(cell)).join(' or ')} to run ${elsewhere('space set', [name, '--share'], { on: 'cells' })} with the name of this cell`
  return {
    ...warning(CHECK, `${label} is not shared with this cell, so its values here stay as they are`, remedy),
    isAdvice: true,
  }
}

function roomOf(spaces: readonly Space[]): Finding[] {
  const findings = spaces
    .filter(({ replica }) => replica.keyCount - replica.unexaminedCount > NEARLY * OWN_LIMITS.keys)
    .map(({ label }) =>
      warning(CHECK, `${label} is near its limit of ${OWN_LIMITS.keys} keys`, 'delete registers, or use another space'),
    )
  if (archivedBytes(spaces) < NEARLY * MAX_ARCHIVED_BYTES) return findings
  const { label } = spaces.reduce((a, b) => (b.archive.bytes > a.archive.bytes ? b : a))
  const remedy = suggest`copy the values of ${label} to a new space, and then run ${command('space rm', [label, '--force'], { if: 'chosen' })}`
  return [...findings, warning(CHECK, 'the space for records of deleted keys is nearly used up', remedy)]
}

function roomForRemovals(removals: Space): Finding[] {
  const share = storedBytes(removals) / MAX_ARCHIVED_BYTES
  if (share < NEARLY) return []
  const message = `the records of removed spaces take ${Math.floor(100 * share)} % of their room; from 100 % on, this node learns no new spaces from others`
  const remedy = `stop the node that keeps removing spaces; ${kairos('space create')} still adds a space on this node`
  return [(share < 1 ? warning : bad)(CHECK, message, remedy)]
}

function problemsOf(space: Space, views: Views, limit: string | undefined, hasLeft: HasLeft): Finding[] {
  const { label, name, replica } = space
  const findings: Finding[] = []
  for (const [writer, forks] of Map.groupBy(replica.forks(), (fork) => fork.writer)) {
    const path = `${label}/${forks[0]!.key}`
    const where = forks.length === 1 ? path : `${path} and ${forks.length - 1} more keys`
    const message = `${views.nameOf(writer)} has reused a counter in ${where}: it was restored, or two machines have its key`
    const remedy = suggest`both values are kept; choose one with ${command('reg observe', [path], { if: 'chosen' })}`
    findings.push(bad(CHECK, message, remedy))
  }
  if (label !== name) {
    const message = `two spaces are called ${name}; on this node, the one that ${space.writers.join(', ')} may write is ${label}`
    findings.push(warning(CHECK, message, `name spaces like ${fullName(space)}, which means the same on every node`))
  }
  if (replica.waitingCount > 0) {
    const message = `${replica.waitingCount} writes in ${label} wait for earlier writes that this node lacks`
    const present = space.writers.filter((cell) => !hasLeft(cell))
    const ifLost =
      present.length < space.writers.length ? '; if only a cell that has left had them, set those registers again' : ''
    if (present.length > 0)
      findings.push(warning(CHECK, message, `connect this node to a node of ${present.join(' or ')}${ifLost}`))
  }
  if (limit !== undefined) {
    const message = `this node has refused writes of others in ${label}, which has reached the limit of ${limit}`
    findings.push(bad(CHECK, message, 'shorten or delete values, or move to another space'))
  }
  return findings
}
