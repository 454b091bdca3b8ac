import { someOf } from '../../base/cli/text.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import { formatLink, type Label } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { version } from '../../base/host/version.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { serve } from '../../base/http/serve.ts'
import { checkReturn, watchDepartures } from './roster/departures.ts'
import { checkExpulsion, recordExpulsions } from './roster/expulsions.ts'
import { logComingsAndGoings } from './comings-and-goings.ts'
import { Joiners } from './joiners.ts'
import { checkAddresses, hintsFor } from './invite.ts'
import { answerIssuers, issuerNetwork } from './issuer-queries.ts'
import { explainLimit } from './limits.ts'
import { OlderRevocations } from './roster/older-revocations.ts'
import { watchPartners } from './roster/partnerships.ts'
import { checkRefusals, describeRefusal, listRefusals } from './roster/refusal-checks.ts'
import { followNames, rename } from './roster/renaming.ts'
import { answerRoster, rosterNetwork } from './roster/roster-queries.ts'
import type * as routes from './routes.ts'
import * as tickets from './tickets/open-tickets.ts'

export function create(node: NodeContext): RunningFeature {
  const { role } = node.membership.self
  const joiners = role === 'full' || role === 'relay' ? new Joiners(node) : undefined
  if (node.membership.self.allow !== undefined) node.api.authorize(explainLimit(node.membership.self))
  const { revocations, verifier } = node.membership
  node.api.namePeers((peerId) => (node.membership.member(peerId) ?? verifier.roster?.entry(peerId))?.name)
  const older = revocations && new OlderRevocations(node, revocations)
  let ends: (() => unknown)[] = []
  return {
    async start() {
      node.membership.useNetwork({ ...issuerNetwork(node), ...rosterNetwork(node) })
      const gated = allFeatures().find((feature) => feature.tpmGate !== undefined)
      if (gated !== undefined) node.membership.tpmGate = () => gated.tpmGate!(node)
      node.membership.hintsFor = (joiner) => hintsFor(node, joiner)
      node.membership.verifier.isAcceptedByCell = (peerId) => node.chain.recovery.accepts(peerId)
      older?.start()
      ends = [recordExpulsions(node), watchDepartures(node), logComingsAndGoings(node), await followNames(node)]
      ends.push(watchPartners(node))
      await joiners?.start()
    },
    async stop() {
      await Promise.all([...ends.map((end) => end()), joiners?.stop(), older?.stop()])
    },
    answers: {
      issuers: (params) => answerIssuers(node, params),
      roster: (params, asker) => answerRoster(node, params, asker),
      tickets: (_, asker) => tickets.answerTickets(node, asker),
      async *revocations(params) {
        yield* older?.answer(params) ?? []
      },
    },
    serveRoutes: ({ inviteMember, listOpenTickets, renameMember, voidTicket }: typeof routes) => [
      serve(inviteMember, ({ params, signal }) => inviteWithLink(node, params, signal)),
      serve(listOpenTickets, ({ params, signal }) => tickets.listOpenTickets(node, params.stale === true, signal)),
      serve(voidTicket, ({ params, signal }) => tickets.voidTicket(node, params, signal)),
      serve(renameMember, ({ params }) => rename(node, params.peer, params.name)),
    ],
    checks: async () => [
      await checkAddresses(node),
      ...(older?.checks() ?? []),
      ...checkExpulsion(node),
      ...checkReturn(node),
      ...checkRefusals(node),
      ...checkReleases(node),
      ...checkUpgrade(node),
    ],
    warnings: () =>
      listRefusals(node)
        .filter(({ side, isRevoked }) => side === 'local' && !isRevoked)
        .slice(-3)
        .map(describeRefusal),
  }
}

async function inviteWithLink(
  node: NodeContext,
  { operator, weight, ...params }: ParamsOf<typeof routes.inviteMember>,
  signal: AbortSignal,
): Promise<routes.InviteDocument> {
  if (operator === undefined && weight !== undefined)
    throw new CodedError('E_INVALID_INPUT', '--weight applies to a new operator', { hint: 'add --operator NAME' })
  if (operator !== undefined) {
    const { role, uses = 1, expiresInSeconds: _, requireTpm: __, ...others } = params
    if (role !== 'full' || uses !== 1 || Object.keys(others).length > 0)
      throw new CodedError('E_INVALID_INPUT', 'a ticket for an operator admits one full node, which is always on', {
        hint: 'combine --operator only with --weight, --for and --require-tpm; the new operator invites its other nodes itself',
      })
    return node.operations.mesh.inviteOperator({ cell: operator, weight }, (grant) =>
      node.operations.invite({ ...params, ...grant }),
    )
  }
  const { document, folder } = await inviteWithFolder(node, params, signal)
  const { self, genesis } = node.membership
  const label = { inviter: self.name, mesh: genesis.name, ...(folder && { folder }) }
  return { ...document, link: await formatLink(node.privateKey, document.ticket, label) }
}

async function inviteWithFolder(
  node: NodeContext,
  { folder, as, phone = false, ...request }: Omit<ParamsOf<typeof routes.inviteMember>, 'operator' | 'weight'>,
  signal: AbortSignal,
): Promise<{ document: routes.InviteDocument } & Pick<Label, 'folder'>> {
  if (phone && (folder === undefined || as === 'owner' || request.requireTpm !== undefined))
    throw new CodedError(
      'E_INVALID_INPUT',
      'a phone can be invited only to a folder, only as a writer or a reader, and without --require-tpm',
      {
        hint: `run ${kairos('invite --folder FOLDER --phone')}, with \`--as reader\` if it must not upload`,
      },
    )
  if (folder === undefined) {
    if (as === undefined) return { document: await node.operations.invite(request) }
    throw new CodedError('E_INVALID_INPUT', '--as sets a role in a folder, so it needs --folder', {
      hint: 'add --folder FOLDER',
    })
  }
  const { self } = node.membership
  if (request.role !== 'light' || (request.uses ?? 1) !== 1 || (request.cell ?? self.cell) !== self.cell)
    throw new CodedError('E_INVALID_INPUT', 'a ticket for a folder admits one light node to this cell', {
      hint: `leave out --role, --uses and --cell, or use ${kairos('folder share')} after the node has joined`,
    })
  const feature = allFeatures().find((one) => one.inviteToFolder !== undefined)
  if (feature?.roles?.includes(self.role) !== true)
    throw new CodedError('E_NOT_IN_ROLE', `a ${self.role} node has no folders`, { hint: 'use a device that owns it' })
  let document: routes.InviteDocument | undefined
  const issue = async (rights: string[], host?: { origin: string; address: string }): Promise<number> => {
    const allow = [...rights, ...(request.allow ?? [])]
    document = await node.operations.invite({ ...request, allow, ...(host && { through: host.address }) })
    if (host !== undefined) document.phoneUrl = `${host.origin}/#${document.ticket}`
    return Date.parse(document.expires)
  }
  const role = as ?? 'writer'
  const named = await feature.inviteToFolder!(node, { folder, as: role, phone }, issue, signal)
  return { document: document!, folder: { ...named, as: role } }
}

function checkReleases({ membership }: NodeContext): Finding[] {
  const names = someOf(membership.listUnsupported().map(({ name }) => name))
  if (names === '') return []
  return [warning('releases', `this node refuses members whose release is too old: ${names}`, `upgrade ${names}`)]
}

/** Names the connected members that an upgrade has left behind. Releases that differ only in their last number count as one. */
function checkUpgrade({ membership, network }: NodeContext): Finding[] {
  const own = rankRelease(version().version)
  const behind = network.libp2p.getPeers().flatMap((peer) => {
    const release = network.status(peer.toString())?.version
    return release !== undefined && rankRelease(release) < own ? (membership.member(peer.toString()) ?? []) : []
  })
  if (behind.length === 0) return []
  const names = someOf(behind.map(({ name }) => name).sort())
  return [warning('upgrade', `calls to members of an earlier release may fail: ${names}`, `upgrade ${names}`)]
}

function rankRelease(release: string): number {
  const [major = NaN, minor = NaN] = release.split('.').map(Number)
  return major * 1e9 + minor
}
