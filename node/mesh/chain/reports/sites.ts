import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { chooseHeadline, isSameHeadline } from '../../../../consensus/chain/headline.ts'
import { hasSummaries, isVersion9 } from '../../../../consensus/chain/sites.ts'
import { command, elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { someOf } from '../../../base/cli/text.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { operatorOf } from '../attestation-proposer.ts'
import {
  isInCell,
  lightSiteRemove,
  lightSites,
  listedSites,
  MAX_ADDED_SITES,
  signalSites,
  siteAdd,
  siteRemove,
} from '../commands.ts'
import { keyOfMember } from '../operations.ts'

/**
 * Makes this node a signal site of its cell once it reports. It also names the other members that report, so that sites
 * that begin together are attested together, and none of them has the whole weight for an epoch.
 *
 * @returns a function that unsubscribes
 */
export function registerSite({ chain, cellState, coherence, pool, membership, log }: Parts): () => void {
  const { peerId, cell } = membership.self
  let isSubmitting = false
  const isUnlisted = (): boolean => {
    if (cellState === undefined || !hasSummaries(chain.state.policy) || !coherence.isLive) return false
    return signalSites.get(cellState.tree, peerId) === undefined && isInCell(cellState.tree, peerId)
  }
  const stopWaking = chain.pace.wakeWhile(() => isUnlisted() && operatorOf(cell, chain.state) !== undefined)
  // An attestation changes the state, and only the epoch after it has the new headline.
  const stopHurrying = chain.pace.wakeWhile(
    () =>
      isVersion9(chain.state.policy) &&
      !isSameHeadline(chain.last?.block.header.headline ?? chooseHeadline(chain.state), chooseHeadline(chain.state)),
  )
  const unsubscribe = chain.onFinal(() => {
    if (cellState === undefined || isSubmitting || !isUnlisted()) return
    const reporting = pool.reporting(cell)
    if (!reporting.includes(peerId)) return
    const peerIds = [...new Set([peerId, ...reporting])].slice(0, MAX_ADDED_SITES)
    isSubmitting = true
    // After a failure, the next epoch tries again.
    void cellState
      .submit(requestOf(siteAdd, { peerIds }))
      .catch((error: unknown) => log.forComponent('kairos:mesh').debug('no site added', { reason: messageOf(error) }))
      .finally(() => (isSubmitting = false))
  })
  return () => {
    stopWaking()
    stopHurrying()
    unsubscribe()
  }
}

/** @throws {CodedError} E_NOT_IN_ROLE, E_PEER_ID_INVALID, E_SITE_UNKNOWN, E_SITE_REPORTS, E_NO_QUORUM */
export async function removeSite(node: Parts, peer: string): Promise<{ peerId: string; name: string }> {
  const { cellState, membership, pool } = node
  const { cell } = membership.self
  if (cellState === undefined)
    throw new CodedError('E_NOT_IN_ROLE', 'only a full node can remove a signal site', {
      hint: 'run the command on a full node of the site’s cell',
    })
  await cellState.read()
  // A silent site can be given by its name even if this node has not met it since its start.
  for (const site of listedSites(cellState.tree)) membership.recall(site)
  const peerId = peerIdOf(keyOfMember(peer, node))
  const name = membership.member(peerId)?.name ?? peerId
  const isLight = lightSites.get(cellState.tree, peerId) !== undefined
  if (!isLight && signalSites.get(cellState.tree, peerId) === undefined)
    throw new CodedError('E_SITE_UNKNOWN', `${name} is not a signal site of the cell ${cell}`, {
      hint: `${kairos('doctor')} names the silent sites; run the command on a full node of the site’s own cell`,
    })
  if (pool.isSiteReporting(peerId))
    throw new CodedError('E_SITE_REPORTS', `${name} still reports a signal, so it would become a site again`, {
      hint: suggest`stop ${name}, or run ${elsewhere('config set', isLight ? ['phase.light_site', 'false'] : ['signal.source', 'none'])} on it and restart it; if it has a signal with --chain, remove that; then try again`,
    })
  await cellState.submit(requestOf(isLight ? lightSiteRemove : siteRemove, { peerId }))
  return { peerId, name }
}

/** Names the silent sites of this node's cell. Only the cell's full nodes hear them. */
export function checkSites({ chain, membership, pool, cellState }: Parts): Finding[] {
  const { cell } = membership.self
  const sites = cellState === undefined || !hasSummaries(chain.state.policy) ? [] : listedSites(cellState.tree)
  if (sites.length === 0) return []
  const silent = sites
    .filter((site) => !pool.isSiteReporting(site))
    .map((site) => membership.recall(site)?.name ?? site)
  if (silent.length === 0) return [good('chain sites', `all signal sites of the cell ${cell} report`)]
  const remedy = suggest`check their signals; for a site that is gone for good, run ${command('validator remove-site', [silent[0]!], { if: 'lost' })}`
  return [warning('chain sites', `these signal sites are silent and count as zero: ${someOf(silent)}`, remedy)]
}

/**
 * Takes a node off the list of sites at its own request. While its last report is fresh, a member would list it again.
 *
 * @returns whether the node is known to be gone from the list, so that it need not ask again
 */
export async function unlistSite({ cellState, pool }: Parts, peerId: string): Promise<boolean> {
  if (cellState === undefined || pool.isSiteReporting(peerId)) return false
  await cellState.read()
  const isLight = lightSites.get(cellState.tree, peerId) !== undefined
  if (!isLight && signalSites.get(cellState.tree, peerId) === undefined) return true
  await cellState.submit(requestOf(isLight ? lightSiteRemove : siteRemove, { peerId }))
  return false
}
