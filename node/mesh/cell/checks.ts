import { adviceOf, kairos } from '../../../protocols/shared/advice.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import { checkLinks, checkTolerance, type LinkMap } from './links/index.ts'
import { cellReasons, namesOf } from './operations.ts'
import type { CellMemberRow } from './schemas.ts'
import type { CellService } from './types.ts'
import {
  advice,
  bad,
  diagnosed,
  good,
  lasting,
  REPORT_BUG,
  SINCE_THE_START,
  warning,
  type Finding,
} from '../../base/host/findings.ts'
import type { Parts } from '../../base/host/node-context.ts'

/** A joiner fetches a snapshot and its log well within this. */
const LONGEST_CATCH_UP_MS = 60_000
/** Applying an entry takes microseconds, so a lag of more entries than this is not temporary. */
const LARGEST_LAG = 10_000
/** The limit on entries since the last snapshot. One is taken every 20 000, but a fetch can delay it by two minutes. */
const LONGEST_LOG = 250_000
/** A change of leader can cause a few refusals. A faulty member, or one with a wrong clock, causes them continually. */
const MAX_REFUSED = 20
/** A busy disk causes an occasional slow flush. */
const MAX_SLOW_FLUSHES = 20

/**
 * Checks the cell for known problems. A node without a cell has no findings.
 *
 * @param links - the links that the voters report
 */
export async function checkCell(
  parts: Pick<Parts, 'cell' | 'membership'> & Partial<Pick<Parts, 'refusals'>>,
  links?: LinkMap,
  now = machineTime(),
): Promise<Finding[]> {
  const { cell } = parts
  if (cell === undefined) return []
  // A damaged store cannot list its members. The first finding reports the damage.
  const members = await cell.members({ stale: true }).catch(() => [])
  const nameOf = namesOf(parts)
  const { voters } = cell.status
  const ofLinks = links === undefined || voters.length < 2 ? [] : [checkLinks(voters, links, nameOf)]
  const ofVoters = (links && checkTolerance(voters, links)) ?? tolerance(cell, members)
  const ofMembers = [ofVoters, ...ofLinks, learners(members, now), silent(members)]
  const ofDisk = [lag(cell), log(cell), flushes(cell), stores(cell)]
  return [
    removal(parts, cell, nameOf) ?? leadership(parts, cell, nameOf),
    ...ofMembers,
    ...ofDisk,
    engine(cell),
    messages(cell),
  ]
}

/** A member that has left or was removed sees no leader either. */
function removal(
  { refusals }: Partial<Pick<Parts, 'refusals'>>,
  { status: { leader, voters } }: CellService,
  nameOf: (id: string) => string,
): Finding | undefined {
  const heard = leader === null ? (refusals?.ofThisNode() ?? []) : []
  const left = heard.find(({ code }) => code === 'E_MEMBER_LEFT')
  const by = left ?? heard.find(({ code, peerId = '' }) => code === 'E_CERT_REVOKED' && voters.includes(peerId))
  if (by === undefined) return undefined
  const fate = left === undefined ? 'was removed from' : 'has left'
  return diagnosed(bad('cell', `${nameOf(by.peerId!)} says that this node ${fate} the cell`, 'stop this node'))
}

function leadership(
  parts: Pick<Parts, 'cell' | 'membership'>,
  { status }: CellService,
  nameOf: (id: string) => string,
): Finding {
  const { problem, leader, hasQuorum, term } = status
  const [reason] = cellReasons(parts)
  if (reason === undefined && leader !== null) {
    const message = `led by ${nameOf(leader)} in term ${term}`
    if (hasQuorum) return good('cell', message)
    return diagnosed(
      warning('cell', `${message}; this node is not connected to a quorum of voters`, `see ${kairos('peers', '')}`),
    )
  }
  const remedy =
    problem === null
      ? `start the other voters that ${kairos('members --stale', '')} lists: the cell needs a majority of them`
      : adviceOf(problem, 'look up the code in the list of errors, and check the log')
  return diagnosed(bad('cell', reason ?? 'no leader', remedy))
}

function tolerance({ status: { voters, learners } }: CellService, members: CellMemberRow[]): Finding {
  const spare = Math.floor((voters.length - 1) / 2)
  if (voters.length !== 2) {
    const count = voters.length === 1 ? '1 voter' : `${voters.length} voters`
    return good('cell voters', `${count}; ${Math.max(0, spare)} of them may fail`)
  }
  // A departing voter is briefly a learner too, but is no longer among the members.
  const isComing = members.some(({ peerId, sleeps }) => !sleeps && learners.includes(peerId))
  const next = isComing
    ? 'a third voter is catching up; wait for it'
    : `invite a third full node, or run ${kairos('member sleeps NAME')} for one that is not always on`
  return advice('cell voters', '2 voters: if either one fails, the cell stops', next)
}

function learners(members: CellMemberRow[], now: number): Finding {
  const late = members.filter(({ status, since }) => {
    return status === 'joining' && now - Date.parse(since) > LONGEST_CATCH_UP_MS
  })
  if (late.length === 0) return good('cell learners', 'no member is waiting to become a voter')
  const who = late.map(({ name, behind }) => `${name}${behind === null ? '' : ` (${behind} entries behind)`}`)
  const message = `${who.join(', ')} joined over a minute ago and has no vote yet`
  return diagnosed(bad('cell learners', message, 'check its log, because it must reach the leader'))
}

/** Only the leader knows who is silent. This is only a warning, because a member that has just started looks silent. */
function silent(members: CellMemberRow[]): Finding {
  const quiet = members.filter(({ isActive, counts }) => isActive === false && counts === 'voter')
  if (quiet.length === 0) return good('cell answers', 'no voter is known to be unresponsive')
  const names = quiet.map(({ name }) => name).join(', ')
  return diagnosed(warning('cell answers', `${names} does not answer the leader`, 'check its log'))
}

function lag({ status: { commitIndex, appliedIndex } }: CellService): Finding {
  const behind = Math.max(0, commitIndex - appliedIndex)
  if (behind <= LARGEST_LAG) return good('cell state', `${behind} entries wait to be applied`)
  return bad(
    'cell state',
    `${behind} committed entries are not applied here`,
    'the disk or the CPU is too slow for the cell’s writes: see kairos_cell_log_flush_duration_seconds',
  )
}

function log({ status: { appliedIndex, snapshotIndex } }: CellService): Finding {
  const length = appliedIndex - snapshotIndex
  if (length <= LONGEST_LOG) return good('cell log', `${length} entries since the last snapshot`)
  return bad(
    'cell log',
    `${length} entries since the last snapshot, so the log keeps growing`,
    `run ${kairos('cell snapshot', '')}; if that fails, its error gives the reason`,
  )
}

function flushes({ status: { counters } }: CellService): Finding {
  const { slowFlushes } = counters
  if (slowFlushes <= MAX_SLOW_FLUSHES) return good('cell disk', 'the log is written without delay')
  return lasting(
    warning(
      'cell disk',
      `the log took over half a second to be written ${slowFlushes} times since the start`,
      'the disk is slow or busy: see kairos_cell_log_flush_duration_seconds, and give the node a disk of its own',
    ),
    SINCE_THE_START,
  )
}

function messages({ status: { counters } }: CellService): Finding {
  const { refusedMessages } = counters
  if (refusedMessages <= MAX_REFUSED) return good('cell messages', 'no member has violated the protocol')
  return lasting(
    warning(
      'cell messages',
      `${refusedMessages} messages of members were refused since the start`,
      'check the log: a member may run another release, be damaged, or have a clock that is more than a minute ahead',
    ),
    SINCE_THE_START,
  )
}

function engine({ status: { counters } }: CellService): Finding {
  if (counters.traps === 0) return good('cell engine', 'has not trapped')
  return bad(
    'cell engine',
    `trapped ${counters.traps} time${counters.traps === 1 ? '' : 's'} and was rebuilt from the log; nothing is lost`,
    REPORT_BUG,
  )
}

function stores({ status: { renewed, wasRestored } }: CellService): Finding {
  if (wasRestored && renewed.length === 0) {
    const remedy = 'the node catches up automatically, but data that only it had is lost: see Backup in the manual'
    return lasting(
      warning('cell stores', 'this node was restored from an older copy of its directory', remedy),
      SINCE_THE_START,
    )
  }
  if (renewed.length === 0) return good('cell stores', 'were intact when the node started')
  return lasting(
    bad(
      'cell stores',
      `${renewed.join('; ')}; rebuilt from the log and the cell`,
      'the disk may be failing, so check it; the damaged files are kept next to the new ones',
    ),
    SINCE_THE_START,
  )
}
