import { usedReference } from '../../../../consensus/chain/reference.ts'
import { reportersAfter } from '../../../../consensus/chain/reports.ts'
import { hasSummaries } from '../../../../consensus/chain/sites.ts'
import { countSites } from '../../../../consensus/chain/summaries/summary-count.ts'
import { maxReports, sitesIn, summariesIn } from '../../../../consensus/chain/summaries/summary.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { reportIn } from '../../../../protocols/phase/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import { holds, SIGNAL_WRITERS } from '../../../base/host/member-limit.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { omegaText } from '../../../base/cli/rhythm-text.ts'
import { mayBeSite } from './exchange.ts'

const CHECK = 'own report'
/** One late report is normal, so a site is told only if this many epochs in a row lack its report. */
const EXAMINED_EPOCHS = 3

/** Tells a full node, also one without a signal, that the chain no longer counts the sites of its cell. */
export function checkCellReports(node: Parts): Finding[] {
  const { cell } = node.membership.self
  const epochs = node.uncountedEpochs()
  if (epochs < EXAMINED_EPOCHS || !node.chain.state.operators.some((operator) => operator.cell === cell)) return []
  const message = `sites of the cell ${cell} report, but the last ${epochs} epochs counted none of them`
  const remedy = `a majority of the cell’s full nodes must run and have the newest epoch: compare them with ${kairos('query epochs --all')}, and start or remove those that lag`
  return [bad('cell reports', message, remedy)]
}

/** Tells a site whether the latest epochs counted its report, and if not, why. */
export async function checkOwnReport(node: Parts): Promise<Finding[]> {
  const { chain, membership, coherence } = node
  const { height, policy, operators } = chain.state
  const isLight = membership.self.role === 'light'
  if (!coherence.isLive)
    return isLight ? [good(CHECK, 'this node is not a signal site, because none of its signals feeds the chain')] : []
  // The finding about the chain's rules explains why nothing is counted before the switch.
  if (!hasSummaries(policy)) return []
  if (!holds(membership.self.allow, SIGNAL_WRITERS))
    return [good(CHECK, 'this node is not a signal site, because it lacks the right signal.write')]
  if (!mayBeSite(node))
    return [
      good(
        CHECK,
        `this node is not a signal site, because ${isLight ? 'of `power` or `phase.light_site`' : 'it sleeps'}`,
      ),
    ]
  if (!operators.some(({ cell }) => cell === membership.self.cell))
    return [good(CHECK, `the cell ${membership.self.cell} has no weight in the chain, so its reports do not count`)]
  // An epoch carries the reports of the one before it, and the first report may have come too late.
  const first = (node.firstReportedEpoch() ?? Infinity) + 2
  const heights = Array.from({ length: EXAMINED_EPOCHS }, (_, back) => height - back).filter((one) => one >= first)
  for (const one of heights)
    if (await isConfirmed(node, one))
      return [good(CHECK, `epoch ${one} counted the report of this node, as its cell confirms`)]
  const findings: Finding[] = []
  for (const one of heights) {
    const finding = await examine(node, one).catch((error: unknown) =>
      warning(
        CHECK,
        `epoch ${one} could not be examined: ${messageOf(error)}`,
        `check ${kairos('peers')}, and try again`,
      ),
    )
    if (finding.remedy === undefined) return [finding]
    findings.push(finding)
  }
  if (findings.length === EXAMINED_EPOCHS) return findings.slice(0, 1)
  // A quiet chain would take long to make the epochs that the next check needs.
  if (Number.isFinite(first)) chain.pace.wake(EXAMINED_EPOCHS)
  return []
}

/** Alerts run this check all day, and a large epoch costs a light site as much as a minute of its other traffic. */
async function isConfirmed({ chain, pool, privateKey, proofs }: Parts, height: number): Promise<boolean> {
  const { sampledRhythm } = pool.summaries
  if (sampledRhythm === undefined) return false
  const { rhythm } = chain.state.policy
  const report = await proofs.confirmed(height - 1, privateKey.publicKey.raw)
  if ((report?.reference ?? 'oscillator') !== usedReference(chain.state)) return false
  return report?.omega === (typeof rhythm === 'number' ? rhythm : sampledRhythm)
}

async function examine({ chain, membership, privateKey, proofs }: Parts, height: number): Promise<Finding> {
  const { cell } = membership.self
  const key = privateKey.publicKey.raw
  const { block } = await chain.wholeEpoch(height)
  const summaries = summariesIn(chain.state.mesh, block.reports)
  const own = summaries.find((summary) => summary.cell === cell)
  const uncounted = (why: string, remedy: string): Finding =>
    bad(CHECK, `epoch ${height} did not count the report of this node: ${why}`, remedy)
  if (own === undefined)
    return uncounted(
      `the cell ${cell} sent no summary`,
      `a majority of the cell’s full nodes must run and hear a site: see ${kairos('member ls')} and ${kairos('peers')}`,
    )
  const proof = own.names.length === 0 ? await proofs.find([own], key) : undefined
  const site = proof ? reportIn(proof.report) : sitesIn(own).find(({ name }) => name && equalBytes(name.author, key))
  if (site === undefined && own.size < own.sites && own.size >= maxReports(reportersAfter(chain.state)))
    return uncounted(
      `the cell ${cell} has ${own.sites} sites, and its summary has room for ${own.size}`,
      'move some sites to another cell, or set phase.light_site to false on them and remove them from the list of sites',
    )
  if (site === undefined)
    return uncounted(
      `it is not in the summary of the cell ${cell}`,
      `the report must reach the cell’s full nodes within a second of the others: see ${kairos('peers')} and ${kairos('time')}`,
    )
  const used = block.header.reference?.used ?? 'oscillator'
  if ((site.reference ?? 'oscillator') !== used)
    return uncounted(
      `its reference is not that of the chain, which is the ${used}`,
      `only a rhythm of ${kairos('signal add --chain')} can be compared with the mesh`,
    )
  const { rhythm } = countSites(chain.state, summaries, used)
  if (site.omega === rhythm) return good(CHECK, `epoch ${height} counted the report of this node`)
  return uncounted(
    `its rhythm (${omegaText(site.omega ?? 0)}) differs from that of the mesh (${omegaText(rhythm ?? 0)})`,
    'add the signal again with the --rhythm of the mesh; for the signal default, set signal.period_s and restart the node',
  )
}
