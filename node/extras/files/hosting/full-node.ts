import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { copies, copiesOf, copyDocument, wantedCopies, type PinStatusDocument } from '../../../files/pins/index.ts'
import { hasLeftMesh, requireOtherCell } from '../../../mesh/membership/index.ts'
import { parseAudience, setShare } from '../../../mesh/shares/index.ts'
import { peerHandlers, type Parts } from './answer.ts'
import { askHost } from './calls.ts'
import {
  checkCopies,
  checkLeftTenants,
  checkTenants,
  MORE_ROOM,
  shortageOf,
  troublesOf,
  type CheckTimes,
} from './checks.ts'
import { tenants as tenantMap } from './commands.ts'
import { findHeads } from './find.ts'
import { RETAIN_MS, tenantDocumentOf, Tenants } from './tenants.ts'
import { Host } from './host.ts'
import { CopyReconciler } from './copy-reconciler.ts'
import { showAllowance, showReleased } from './peer-routes.ts'
import { PinCopies } from './pin-copies.ts'
import { withReleased } from './released.ts'
import { allowTenant, freeReleased, offerSpace, removeTenant, showHosting } from './routes.ts'
import { EVERY_OPERATOR, type HostingDocument, type TenantDocument } from './schemas.ts'
import type { Hosting } from './types.ts'

const MODEST_BYTES = 1_073_741_824
const STEP_MS = 1000
const SWEEP_MS = 5000
const LIST_WAIT_MS = 3000

export function onFullNode(node: NodeContext, state: CellState): RunningFeature<Hosting> {
  const stopping = new AbortController()
  const tenants = new Tenants(node, state)
  const host = new Host(node, state, tenants, stopping.signal)
  const reconciler = new CopyReconciler(node, state)
  const pinCopies = new PinCopies(node, state, reconciler)
  const parts = { node, state, tenants, host, pinCopies }
  let unsubscribe: (() => void) | undefined
  observe(node, state)
  return {
    async start() {
      const changed = (keys?: readonly string[]): void => {
        pinCopies.changed(keys)
        tenants.changed(keys)
      }
      unsubscribe = state.subscribe(changed, changed)
    },
    async stop() {
      stopping.abort()
      unsubscribe?.()
      await Promise.all([host.settled(), pinCopies.settled()])
    },
    provides: hostingOf(parts, reconciler),
    handlers: [...handlersOf(parts), ...peerHandlers(parts)],
    answers: {
      async *hosting() {
        yield { isHost: tenantMap.use(state.tree).keys > 0 }
      },
    },
    tasks: [
      { name: 'copies at hosts', everyMs: STEP_MS, run: () => state.isLeader && pinCopies.step(stopping.signal) },
      { name: 'released copies', everyMs: SWEEP_MS, run: (signal) => tenants.sweep(signal) },
    ],
    onRewind: () => tenants.forgetCounts(),
    checks: async () => [
      ...(await checkCopies(state.tree, timesOf(node), (cid) => statusOf(node, cid))),
      ...checkLeftTenants(state.tree, timesOf(node).hasLeft),
      ...checkTenants(state.tree, (await node.content.space()).freeBytes),
    ],
  }
}

function timesOf(node: NodeContext): CheckTimes {
  const auditPeriodMs = node.config.pins.audit_period_s * 1000
  return { now: node.clock.now(), auditPeriodMs, hasLeft: (cell) => hasLeftMesh(node, cell) }
}

function statusOf({ operations }: NodeContext, cid: string): Promise<PinStatusDocument> {
  return operations.pins.status(cid, { local: false, waitMs: STEP_MS }, ownWork(AbortSignal.timeout(LIST_WAIT_MS)))
}

function hostingOf({ node, state, host, pinCopies }: Parts, reconciler: CopyReconciler): Hosting {
  const isWanted = (key: string): boolean => copies.get(state.tree, key)?.isWanted === true
  return {
    async allowance(cell, signal) {
      requireOtherCell(node, cell)
      return askHost(node, cell, showAllowance, {}, signal)
    },
    async keep(cell, wanted, signal) {
      const key = `${wanted.subject}/${cell}`
      if (!isWanted(key)) await reconciler.change(key, 'want')
      const report = await reconciler.visit(cell, wanted, signal)
      const ended = { state: 'refused', message: 'the copy has ended', provenAt: null, fault: null } as const
      return copyDocument({ host: cell, ...(report ?? { ...ended, since: node.clock.now() }) })
    },
    async release(cell, subject) {
      if (isWanted(`${subject}/${cell}`)) await reconciler.change(`${subject}/${cell}`, 'end')
    },
    place: (cid, hosts, asker) => pinCopies.place(cid, hosts, asker),
    look: async (cid, cell, signal) => void (await pinCopies.look(cell, cid, signal)),
    want: (cid, hosts) => pinCopies.want(cid, hosts),
    copies: async (subjects) => Object.fromEntries(subjects.map((subject) => [subject, copiesOf(state.tree, subject)])),
    find: (key, signal) => findHeads(node, key, host.find(key), signal),
  }
}

function handlersOf({ node, state, tenants }: Parts): Handler[] {
  async function offer(spaceBytes: number): Promise<TenantDocument> {
    await tenants.offer.set(EVERY_OPERATOR, spaceBytes)
    return { cell: EVERY_OPERATOR, spaceBytes, usedBytes: 0, roots: 0, retainSeconds: RETAIN_MS / 1000, ends: null }
  }
  return [
    serve(showHosting, async ({ signal }) => {
      await state.read()
      const rows = tenantMap
        .entries(state.tree)
        .map(([cell, tenant]) => ({ ...tenantDocumentOf(cell, tenant), ...withReleased(state.tree, cell) }))
      await tenants.offer.settle()
      const offerBytes = tenants.offer.bytesFor()
      const offered = offerBytes !== undefined && { offerBytes }
      const [hosts, formerHosts] = await Promise.all([hostsOf(node, state, signal), formerHostsOf(node, state, signal)])
      return { guests: rows.toArray(), ...offered, hosts, ...(formerHosts.length > 0 && { formerHosts }) }
    }),
    serve(allowTenant, async ({ params: { cell, spaceBytes, retainSeconds, share } }) => {
      if (cell === EVERY_OPERATOR) {
        if ((retainSeconds ?? share) === undefined) return offer(spaceBytes)
        throw new CodedError('E_PARAMETER', '--retain and --share need the name of one cell')
      }
      const audience = share && parseAudience(node.membership, share)
      if (tenantMap.get(state.tree, cell) === undefined) requireOtherCell(node, cell)
      const tenant = await tenants.allow(cell, spaceBytes, retainSeconds && Math.round(retainSeconds * 1000))
      if (audience !== undefined) await setShare(state, { kind: 'tenant', name: cell, audience })
      const shortage = shortageOf(state.tree, (await node.content.space()).freeBytes)
      return shortage === undefined ? tenant : { ...tenant, warnings: [`${shortage}. ${MORE_ROOM.text}`] }
    }),
    serve(offerSpace, async () => ({ spaceBytes: await tenants.offer.setUnlessDecided(MODEST_BYTES) })),
    serve(freeReleased, ({ params, signal }) => tenants.free(params.cell, signal)),
    serve(removeTenant, ({ params: { cell, now }, signal }) =>
      cell === EVERY_OPERATOR ? offer(0) : tenants.remove(cell, now, signal),
    ),
  ]
}

function hostsOf(node: NodeContext, state: CellState, ended: AbortSignal): Promise<HostingDocument['hosts']> {
  const signal = anySignal([ended, AbortSignal.timeout(LIST_WAIT_MS)])
  const byHost = [...Map.groupBy(wantedCopies(state.tree), ({ host }) => host)].sort(([a], [b]) => (a < b ? -1 : 1))
  return Promise.all(
    byHost.map(async ([cell, rows]) => {
      const held = rows.filter((row) => row.state === 'held').length
      const problem = troublesOf(rows, timesOf(node))[0]?.message ?? null
      const known = { cell, copies: rows.length, held, problem }
      try {
        return { ...known, ...(await askHost(node, cell, showAllowance, {}, signal)) }
      } catch (error) {
        const reason = signal.aborted ? `${cell} does not answer` : messageOf(error)
        return { ...known, spaceBytes: null, usedBytes: null, problem: problem ?? reason }
      }
    }),
  )
}

/** A tenant forgets a copy once it has released it, so it must ask the operators that it reaches. */
async function formerHostsOf(node: NodeContext, state: CellState, ended: AbortSignal) {
  const signal = anySignal([ended, AbortSignal.timeout(LIST_WAIT_MS)])
  const known = new Set([node.membership.self.cell, ...wantedCopies(state.tree).map(({ host }) => host)])
  const reached = new Set(node.network.libp2p.getPeers().map((peer) => node.membership.member(peer)?.cell))
  const ask = async (cell: string) => {
    const released = await askHost(node, cell, showReleased, {}, signal).catch(() => null)
    return released === null ? [] : [{ cell, released }]
  }
  const cells = node.chain.state.operators
    .map(({ cell }) => cell)
    .filter((cell) => reached.has(cell) && !known.has(cell))
  return (await Promise.all(cells.map(ask))).flat()
}

function observe({ metrics }: NodeContext, state: CellState): void {
  const used = metrics.gauge('kairos_hosting_used_bytes', 'Bytes that are kept for each tenant', ['guest'])
  const space = metrics.gauge('kairos_hosting_allowance_bytes', 'The allowance of each tenant', ['guest'])
  const wanted = metrics.gauge('kairos_hosting_copies_count', 'Copies at other operators, by state', ['host', 'state'])
  metrics.beforeScrape(() => {
    for (const gauge of [used, space, wanted]) gauge.reset()
    for (const [tenant, { usedBytes, spaceBytes }] of tenantMap.entries(state.tree)) {
      used.set({ guest: tenant }, usedBytes)
      space.set({ guest: tenant }, spaceBytes)
    }
    for (const copy of wantedCopies(state.tree)) wanted.inc({ host: copy.host, state: copy.state })
  })
}
