import { kairos } from '../../../../protocols/shared/advice.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import { faultTolerance, linkBetween, type LinkMap } from './link-map.ts'

/** A list in a finding names this many and counts the rest. */
const MAX_NAMED = 10
const CLOSE_GAPS =
  'voters that have just started need a few seconds to connect directly; if the warning stays, forward the TCP port ' +
  `of one voter of each pair on its router, or add a relay on a public host with ${kairos('invite --role relay')}`

/** What `kairos doctor` says about the links between voters. */
export function checkLinks(voters: readonly string[], map: LinkMap, nameOf: (peerId: string) => string): Finding {
  const pairs = voters.flatMap((one, at) =>
    voters.slice(at + 1).map((other) => ({ one, other, link: linkBetween(map, one, other) })),
  )
  const isReached = (voter: string): boolean =>
    map.has(voter) || pairs.some(({ one, other, link }) => typeof link !== 'string' && [one, other].includes(voter))
  const away = voters.filter((voter) => !isReached(voter))
  const gaps = pairs.flatMap(({ one, other, link }) => {
    const between = `${nameOf(one)} and ${nameOf(other)}`
    if (away.includes(one) || away.includes(other)) return []
    if (link === 'missing') return [`${between} are not connected`]
    if (link === 'unknown') return [`${between} could not be asked whether they are connected`]
    return voters.includes(link.via ?? '') ? [`${between} are connected only through ${nameOf(link.via!)}`] : []
  })
  const problems = [...away.map((voter) => `no voter that answers is connected to ${nameOf(voter)}`), ...gaps]
  if (problems.length === 0) return good('cell links', 'every voter is connected to every other')
  const more = problems.length > MAX_NAMED ? [`and ${problems.length - MAX_NAMED} more`] : []
  const remedies = [
    ...(away.length > 0 ? ['start the voter that is away, or check its network'] : []),
    ...(gaps.length > 0 ? [CLOSE_GAPS] : []),
  ]
  return warning('cell links', [...problems.slice(0, MAX_NAMED), ...more].join('; '), remedies.join('; '))
}

/** @returns a warning if fewer voters may fail than their number promises */
export function checkTolerance(voters: readonly string[], map: LinkMap): Finding | undefined {
  const [promised, tolerated] = [Math.floor((voters.length - 1) / 2), Math.max(0, faultTolerance(voters, map))]
  if (tolerated >= promised) return undefined
  return warning(
    'cell voters',
    `${voters.length} voters; ${tolerated} of them may fail with the links that exist now, ${promised} with all links`,
    'restore what the check "cell links" names',
  )
}
