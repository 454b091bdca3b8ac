import { requestOf } from '../../../../consensus/cell-state/index.ts'
import {
  chainVersionOf,
  CLOCKS_VERSION,
  countsSites,
  EVENTS_VERSION,
  hasSummaries,
  knowsSites,
  knowsSummaries,
  MEMBERS_VERSION,
  namesReference,
  REFERENCE_VERSION,
  RESOLUTIONS_VERSION,
  versionToFollow,
} from '../../../../consensus/chain/sites.ts'
import type { Change, MeshState } from '../../../../consensus/chain/types.ts'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { someOf } from '../../../base/cli/text.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { certifiedName, currentMembers, passedOnVersions } from '../../cell/index.ts'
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
import type { Naming } from '../documents.ts'
import { keyOfMember } from '../operations.ts'
import type { ChainServiceInit } from '../types.ts'

const SWITCH = 'kairos validator move policy arithmetic=sites'
/** The versions of a cell's commands that came with the reference, with signed events, and with the clocks. */
const REFERENCE_COMMANDS = 8
const EVENTS_COMMANDS = 9
const CLOCKS_COMMANDS = 10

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
    if (cellState === undefined || !countsSites(chain.state.policy) || !coherence.isLive) return false
    return signalSites.get(cellState.tree, peerId) === undefined && isInCell(cellState.tree, peerId)
  }
  const stopWaking = chain.pace.wakeWhile(() => isUnlisted() && operatorOf(cell, chain.state) !== undefined)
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
      hint: '`kairos doctor` names the silent sites; run the command on a full node of the site’s own cell',
    })
  if (pool.isSiteReporting(peerId))
    throw new CodedError('E_SITE_REPORTS', `${name} still reports a signal, so it would become a site again`, {
      hint: `stop ${name}, or run \`kairos config set ${isLight ? 'phase.light_site false' : 'signal.source none'}\` on it and restart it; if it has a signal with --chain, remove that; then try again`,
    })
  await cellState.submit(requestOf(isLight ? lightSiteRemove : siteRemove, { peerId }))
  return { peerId, name }
}

/** Names the silent sites of this node's cell, and advises a mesh with signals to switch its arithmetic. */
export function checkSites({ chain: { state }, membership, pool, cellState }: Parts): Finding[] {
  if (!countsSites(state.policy)) {
    const message = 'the weight of a late site goes to the other sites of its operator'
    return pool.size === 0 ? [] : [warning('chain sites', message, `upgrade all nodes, then run \`${SWITCH}\``)]
  }
  const { cell } = membership.self
  // With summaries, only the cell's full nodes hear its sites.
  const sites = hasSummaries(state.policy)
    ? cellState && listedSites(cellState.tree)
    : operatorOf(cell, state)?.sites?.map(peerIdOf)
  if (sites === undefined || sites.length === 0) return []
  const silent = sites
    .filter((site) => !pool.isSiteReporting(site))
    .map((site) => membership.recall(site)?.name ?? site)
  if (silent.length === 0) return [good('chain sites', `all signal sites of the cell ${cell} report`)]
  const remedy = suggest`check their signals; for a site that is gone for good, run ${command('validator remove-site', [silent[0]!], { if: 'lost' })}`
  return [warning('chain sites', `these signal sites are silent and count as zero: ${someOf(silent)}`, remedy)]
}

interface SwitchInit extends Pick<ChainServiceInit, 'libp2p' | 'membership' | 'cell' | 'headsOf'> {
  state: MeshState
  naming: Naming
}

/**
 * A node of an earlier release cannot read a motion that names the arithmetic, summaries, a reference, a resolution or new members, and stops
 * following the chain there.
 *
 * @throws {CodedError} E_MOTION_REFUSED unless every validator and every connected node is known to read the motion
 */
export function requireReadable(change: Change, init: SwitchInit): void {
  const { state } = init
  if (change.type === 'resolution' && versionToFollow(state) < RESOLUTIONS_VERSION)
    requireVersion(RESOLUTIONS_VERSION, false, init)
  if (change.type === 'cell-members' && versionToFollow(state) < MEMBERS_VERSION) {
    // The mesh refuses an earlier release even if the motion fails, and the chain may need the vote of a connected member.
    const absent = operatorOf(change.cell, state)?.members.filter((key) => !init.naming.isConnected(key))
    const gone = absent?.map(peerIdOf)
    const named = change.members.map(peerIdOf)
    requireVersion(MEMBERS_VERSION, false, init, new Set(gone?.filter((peerId) => !named.includes(peerId))))
  }
  if (change.type !== 'policy-set') return
  const key = (['rhythm', 'summaries', 'reference', 'frequencyBandPpm', 'events'] as const).find(
    (one) => change.policy[one] !== undefined,
  )
  if (key !== undefined && !countsSites(state.policy) && !countsSites(change.policy))
    throw refused(`the policy key ${key} needs the arithmetic \`sites\``, `first run \`${SWITCH}\``)
  if (namesReference(change.policy) && versionToFollow(state) < REFERENCE_VERSION) {
    requireVersion(REFERENCE_VERSION, true, init)
    requireSleepersUpgraded(REFERENCE_COMMANDS, init)
  }
  if (change.policy.events && versionToFollow(state) < EVENTS_VERSION) {
    requireVersion(EVENTS_VERSION, true, init)
    requireSleepersUpgraded(EVENTS_COMMANDS, init)
  }
  if (change.policy.clocks && !hasSummaries(state.policy) && !hasSummaries(change.policy))
    throw refused('the policy key clocks needs summaries', 'first run `kairos validator move policy summaries=on`')
  if (change.policy.clocks && versionToFollow(state) < CLOCKS_VERSION) {
    requireVersion(CLOCKS_VERSION, true, init)
    requireSleepersUpgraded(CLOCKS_COMMANDS, init)
  }
  const version = chainVersionOf(change.policy)
  const isForSummaries = hasSummaries(change.policy)
  if (version === 1 || (isForSummaries ? knowsSummaries(state) : knowsSites(state))) return
  requireVersion(version, isForSummaries, init)
}

/** @param replaced - the absent members that the motion takes off the chain, which need not read it */
function requireVersion(
  version: number,
  isForSummaries: boolean,
  { state, naming, libp2p, membership }: SwitchInit,
  replaced: ReadonlySet<string> = new Set(),
): void {
  const members = state.operators.flatMap((operator) => operator.members.map(peerIdOf))
  const outdated = [...new Set([...members, ...libp2p.getPeers().map(String)])]
    .filter((peerId) => membership.isOutdated(peerId, version) && !replaced.has(peerId))
    .map((peerId) => membership.member(peerId)?.name ?? peerId)
  if (outdated.length > 0)
    throw refused(
      `these nodes need an upgrade before they can read this motion: ${outdated.join(', ')}`,
      'upgrade them, and run the command again',
    )
  // Summaries need the signatures of all kinds of members.
  const signers = isForSummaries ? state.operators.flatMap((operator) => operator.members) : []
  const needed = [...[...state.validators, ...state.nextValidators].map((validator) => validator.key), ...signers]
  const absent = needed.filter((one) => !naming.isConnected(one) && !replaced.has(peerIdOf(one)))
  if (absent.length === 0) return
  const names = [...new Set(absent.map((one) => naming.named(one).name))].join(', ')
  throw refused(
    `these ${isForSummaries ? 'full nodes' : 'validators'} are not connected, and may run a release that cannot read this motion: ${names}`,
    'start them with this release, and run the command again',
  )
}

/**
 * The chain does not list a member that sleeps. Once the mesh refuses its release, it can no longer fetch the update of
 * its cell. The members that are listed say which version it last ran.
 */
function requireSleepersUpgraded(commands: number, { state, headsOf, membership, cell: own }: SwitchInit): void {
  const outdated = state.operators.flatMap(({ cell, members }) => {
    const reports = members.map((key) => passedOnVersions(headsOf(peerIdOf(key))))
    const ids = [...new Set(reports.flatMap((versions) => [...versions.keys()]))]
    const tree = cell === membership.self.cell ? own?.tree : undefined
    const nameOf = (id: number): string | undefined => {
      const peerId = tree && currentMembers(tree).find((member) => member.id === id)?.peerId
      return peerId && (membership.recall(peerId)?.name ?? certifiedName(tree!, peerId))
    }
    return ids
      .filter((id) => reports.every((versions) => (versions.get(id) ?? 0) < commands))
      .map((id) => nameOf(id) || `a member of the cell ${cell}`)
  })
  if (outdated.length > 0)
    throw refused(
      `these nodes were last seen with a release that cannot read this motion: ${[...new Set(outdated)].join(', ')}`,
      'start and upgrade them, and run the command again; `kairos member rm NAME` in its cell removes a member that is gone for good',
    )
}

function refused(message: string, hint: string): CodedError {
  return new CodedError('E_MOTION_REFUSED', message, { hint })
}
