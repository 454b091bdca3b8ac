import { generationOf } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import type { DocumentOf } from '../../base/http/route.ts'
import { serve } from '../../base/http/serve.ts'
import { checkCell } from './checks.ts'
import { publishCellEvents } from './events.ts'
import { checkGeneration } from './recovery/generation-checks.ts'
import { createCellLinks } from './links/index.ts'
import { agreedMembers } from './members/agreed-members.ts'
import { checkSeats, isNewcomer, leaveMesh } from './members/operator-exit.ts'
import { checkDrains, checkRemovals } from './members/unfinished.ts'
import { observeCell } from './metrics.ts'
import { isAway, namesOf } from './operations.ts'
import type * as routes from './routes.ts'
import { secretsOf } from './secrets.ts'
import { allFeatures } from '../../base/host/catalog.ts'

const SHARE_MS = 2_000

/** Serves the cell's routes, metrics, events and checks. The cell itself is started by `node.ts`. */
export function create(node: NodeContext): RunningFeature {
  const { cell } = node.operations
  node.network.expectMembers(() => agreedMembers(node))
  if (node.cell !== undefined) {
    observeCell(node.metrics, node.cell)
    publishCellEvents(node.cell, node.events, node)
  }
  const links = node.cell && createCellLinks(node, node.cell)
  const secrets = node.cellState && secretsOf(node)
  return {
    // Every member shares the secret, because the leader may be a new member that does not have it yet.
    tasks: secrets ? [{ name: 'cell secret', everyMs: SHARE_MS, run: () => secrets.share() }] : [],
    async start() {
      // Peers that connected before the cell was opened were not told its generation.
      if (node.cellState !== undefined && generationOf(node.cellState.tree) !== undefined) node.network.refreshStatus()
      await links?.start()
    },
    async stop() {
      await links?.stop()
    },
    serveRoutes: (route: typeof routes) => [
      serve(route.listMembers, async ({ params, caller }) => ({
        members: (await cell.members(params)).map((row) => ({
          ...row,
          isSelf: row.isSelf && caller.peer?.role !== 'light',
          ...(isAway(node, row.peerId) && { isAway: true as const }),
        })),
        ...listOthers(node, route.MAX_OTHERS),
      })),
      serve(route.removeMember, ({ params, signal }) => remove(node, params, signal)),
      serve(route.removePeer, ({ params, signal }) => remove(node, params, signal)),
      serve(route.grantRight, ({ params }) => cell.grant(params.peer)),
      serve(route.labelMember, ({ params: { peer, key, value } }) => cell.label(peer, key, value)),
      serve(route.drainMember, ({ params }) => cell.drain(params.peer, true)),
      serve(route.undrainMember, ({ params }) => cell.drain(params.peer, false)),
      serve(route.markSleeping, ({ params }) => cell.setSleeps(params.peer, true)),
      serve(route.markAlwaysOn, ({ params }) => cell.setSleeps(params.peer, false)),
      serve(route.showCell, () => cell.status()),
      serve(route.transferLeadership, ({ params }) => cell.transfer(params.peer)),
      serve(route.limitVoters, ({ params }) => cell.limitVoters(params.most)),
      serve(route.takeSnapshot, () => cell.snapshot()),
      serve(route.leaveCell, ({ params, signal }) => cell.leave(params, signal)),
      serve(route.leaveAsOperator, ({ signal }) => leaveMesh(node, signal)),
    ],
    notReady: () =>
      (node.cell?.generations.list() ?? [])
        .filter(({ pausesWrites }) => pausesWrites)
        .map(
          ({ name }) => `writes are paused, because ${name} runs another history of the cell; run ${kairos('recover')}`,
        ),
    checks: async () => [
      // The chain tells a newcomer whose vote it waits for.
      ...(isNewcomer(node) ? [] : await checkCell(node, await links?.survey(), node.clock.system())),
      ...checkGeneration(node),
      ...(node.cell?.status.problem === null ? checkRemovals(node.cellState!.tree, namesOf(node)) : []),
      ...(node.cell?.status.problem === null && node.cell.status.hasQuorum
        ? checkDrains(node.cellState!.tree, namesOf(node), node.clock.earliest())
        : []),
      ...checkSeats(node),
    ],
  }
}

/** The member is removed first, so that it cannot issue further tokens. */
async function remove(
  node: NodeContext,
  { peer, reason, lost, stolen, dryRun }: ParamsOf<typeof routes.removeMember>,
  signal: AbortSignal,
) {
  const parting = stolen ? 'stolen' : lost ? 'lost' : 'removed'
  const removal = await node.operations.cell.remove(peer, reason, parting, signal, dryRun)
  if (dryRun) return removal
  const advice: string[] = []
  try {
    for (const feature of allFeatures()) {
      if (stolen === true) await feature.onStolen?.(node, removal.peerId)
      advice.push(...((await feature.onRemoved?.(node, removal.peerId)) ?? []))
    }
  } catch (error) {
    const message = `${removal.name} was removed, but its tokens may still be valid: ${messageOf(error)}`
    throw new CodedError(codeOf(error), message, {
      hint: `run ${kairos(`member rm ${removal.peerId}${stolen ? ' --stolen' : ''}`)}`,
    })
  }
  return advice.length === 0 ? removal : { ...removal, advice }
}

/** The nodes of the other roles have no seat, but `member rm` and `member rename` concern them too. */
function listOthers(
  { membership }: NodeContext,
  most: number,
): Pick<DocumentOf<typeof routes.listMembers>, 'others' | 'moreOthers'> {
  const all = membership.members().filter(({ role, cell }) => role !== 'full' && cell === membership.self.cell)
  const others = all.slice(0, most).map(({ peerId, name, role }) => ({ peerId, name, role }))
  const moreOthers = all.length - others.length
  return { ...(others.length > 0 && { others }), ...(moreOthers > 0 && { moreOthers }) }
}
