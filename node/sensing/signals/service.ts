import { elsewhere, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../protocols/shared/unless-aborted.ts'
import { DEFAULT_SIGNAL } from '../../../protocols/signals/index.ts'
import { PRIVATE } from '../../base/host/audience.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { holds } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ndjson } from '../../base/http/answer.ts'
import { demand, mayAccess } from '../../base/http/rights.ts'
import { OWNER, type Caller } from '../../base/http/caller.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { createAuthorLookup, type AuthorLookup } from '../../mesh/network/index.ts'
import { checkShare, recordShare, shareOf } from '../../mesh/shares/index.ts'
import { Acting } from './acting/acting.ts'
import type { SensorSignals } from './acting/view.ts'
import { compareSites, type Site } from './compare.ts'
import { listEvents } from './events/list.ts'
import { authorNames, hearSlots, hurrySlots, sendSlots, lockStatusOf, TICK_MS } from './exchange.ts'
import { traceFrequency } from './frequency.ts'
import { findingsOf, registerMetrics } from './health.ts'
import { NamedSignal } from './own-signal.ts'
import { admitSecrets, pushHandlers } from './inputs/push.ts'
import { MeshReference } from './reference/reference.ts'
import { WARM_UP_SLOTS } from './reference/rules.ts'
import { Registry } from './registry.ts'
import {
  addSignal,
  changeSignal,
  forgetReadings,
  listSignalEvents,
  listSignals,
  needsOf,
  removeSignal,
  showSignal,
  watchSignal,
  type SignalComparison,
  type SignalSettings,
  type SignalSite,
} from './routes.ts'
import { shapeOf } from './settings.ts'
import { PeerSites } from './sites.ts'
import type { Signals, SignalTransfer, SlotEvent } from './types.ts'
import { readings, rollups } from './optional.ts'
import { togetherText } from './text.ts'
import type { HeardSites } from '../coherence/index.ts'
import { hasSite } from '../../../consensus/chain/headline.ts'
import { isVersion9 } from '../../../consensus/chain/sites.ts'

/** Adding a kept signal waits this long for the cell. */
const CELL_MS = 10_000

type Listener = (event: SlotEvent) => void

export function create(node: NodeContext): RunningFeature<Signals & SignalTransfer> {
  const { membership } = node
  const listeners = new Set<Listener>([
    (event) => rollUp(node, registry, event),
    (event) => reference.noteSlot(event),
    ({ signal }) => acting.touch(signal),
  ])
  const onSlot = announcer(node, listeners)
  const registry: Registry = new Registry(
    node,
    onSlot,
    (...added) => acting.attach(...added),
    (...found) => acting.disturb(...found),
  )
  node.admit(admitSecrets(registry))
  const peers = new PeerSites({
    nameOf: authorNames(node),
    onSlot,
    now: () => performance.now(),
    hasLeftChain: (...peer) => hasLeftChain(node, ...peer),
  })
  const reference: MeshReference = new MeshReference(node, registry.own, peers)
  const authors = createAuthorLookup((peerId, signal) => node.network.connect(peerId, signal))
  const signals = serviceOf(node, registry, peers, listeners)
  const acting: Acting = new Acting(node, signals)
  const parts = { acting, registry, reference, signals }
  const compared = (names: string[]): SignalComparison[] => names.flatMap((name) => signals.compare(name) ?? [])
  registerMetrics(node.metrics, () => compared(signals.names()))
  node.hearSites(describeSites(node, parts, peers))
  return {
    provides: { ...signals, ...createTransfer(registry) },
    async start() {
      await node.meshTime.keep()
      await authors.start()
      await registry.start()
      await reference.start()
    },
    async stop() {
      await reference.stop()
      await registry.stop()
      acting.stop()
      await authors.stop()
    },
    gossip: [...hearSlots(node, peers, reference, authors), ...acting.view.oscillators.gossip(authors)],
    tasks: createTasks(node, parts, authors),
    handlers: [...createReadHandlers(node, parts), ...handlersOf(node, parts), ...pushHandlers(node, registry)],
    checks: () => [
      ...findingsOf(compared([...registry.own.keys()]), membership.self.peerId, node.meshTime.now()),
      ...acting.findings(),
    ],
    warnings: () => listStalled(registry),
  }
}

/** A silent peer is no site if its cell has none, or if all sites of its cell report. */
function hasLeftChain({ chain, membership, pool }: NodeContext, peerId: string, isDefault: boolean): boolean {
  const member = membership.recall(peerId)
  const operator = chain.state.operators.find(({ cell }) => cell === member?.cell)
  // The signal `default` does not say whether it counts, and that of a light node need not.
  if (operator === undefined || !isVersion9(chain.state.policy) || (isDefault && member?.role !== 'full')) return false
  const isWhole = pool.summaries.fresh().some(({ cell, size, sites }) => cell === operator.cell && size === sites)
  return !hasSite(operator) || isWhole
}

function describeSites(node: NodeContext, { reference, registry, signals }: Parts, peers: PeerSites): HeardSites {
  const feed = (): string | undefined => node.coherence.feed?.name ?? peers.usualFeed()
  const compare = (): SignalComparison | undefined => signals.compare(feed() ?? DEFAULT_SIGNAL)
  return {
    reading: () => reference.reading(),
    rhythmSites: () => reference.rhythmSites(),
    sitesOf: (name) => signals.sitesOf(name).map(({ peerId }) => peerId),
    lockStatusOf: (peerId) => peers.feedOf(peerId)?.standing,
    signal: feed,
    together: () => compare()?.together ?? null,
    describeTogether() {
      const compared = compare()
      return compared ? { together: compared.together, togetherText: togetherText(compared) } : { together: null }
    },
    compare,
    hasFeed: () => registry.hasFeed(),
    hasSignals: () => signals.names().length > 0,
  }
}

function createTasks(
  node: NodeContext,
  { registry, reference, acting, signals }: Parts,
  authors: AuthorLookup,
): NonNullable<RunningFeature['tasks']> {
  const send = sendSlots(node, registry.own, reference, authors)
  signals.onSlot(hurrySlots(node, send))
  const asking = { name: 'ask for phases', everyMs: TICK_MS, run: () => reference.ask() }
  return [
    { name: 'send slots', everyMs: TICK_MS, run: send },
    { name: 'follow locks', everyMs: TICK_MS, run: () => acting.tick() },
    ...(node.membership.self.role === 'light' ? [asking] : []),
  ]
}

function listStalled({ own }: Registry): string[] {
  return [...own].flatMap(([name, { isStalled }]) =>
    isStalled && name !== DEFAULT_SIGNAL ? [`the signal ${name} has stalled`] : [],
  )
}

function createTransfer(registry: Registry): SignalTransfer {
  return {
    exportAll: () => registry.exportAll(),
    adopt: (exported) => registry.adopt(exported),
    remove: (name) => registry.remove(name),
  }
}

function announcer(node: NodeContext, listeners: ReadonlySet<Listener>): Listener {
  const log = node.log.forComponent('kairos:signals')
  return (event) => {
    for (const listener of listeners) {
      try {
        listener(event)
      } catch (error) {
        log.error('a listener failed on a slot', { signal: event.signal, error })
      }
    }
  }
}

/** A slot that arrives while the node starts or stops is left out. */
function rollUp(node: NodeContext, { own }: Registry, { signal, isOwn, slot, slotUs }: SlotEvent): void {
  if (!isOwn) return
  // A recording can play years in a minute, and its times say nothing about this node's past.
  if (signal === DEFAULT_SIGNAL && own.get(signal)?.isLive !== true) return
  node.load(rollups).then(
    (service) => service.take(signal, (slot.number * slotUs) / 1000, slot),
    () => undefined,
  )
}

function serviceOf(
  node: NodeContext,
  { own }: Registry,
  peers: PeerSites,
  listeners: Set<Listener>,
): Signals & SensorSignals {
  const { self } = node.membership
  function sitesOf(name: string): Site[] {
    const signal = own.get(name)
    const others = peers.sitesOf(name)
    if (signal === undefined) return others
    const state = {
      isStalled: signal.isStalled,
      hasSeries: signal.hasSeries === true,
      standing: lockStatusOf(node, name),
    }
    return [{ ...signal.series, peerId: self.peerId, name: self.name, isOwn: true, ...state }, ...others]
  }
  return {
    sitesOf,
    names: () => [...new Set([...own.keys(), ...peers.names()])].toSorted(),
    compare(name, reference) {
      const sites = sitesOf(name)
      if (sites.length === 0) return undefined
      const chain = node.reference() === 'mesh' && { chainReference: 'mesh' as const }
      return { ...compareSites(name, sites, reference), ...chain, input: own.get(name)?.input ?? null }
    },
    feedsChain: (name, hz) =>
      sitesOf(name).some(
        ({ isOwn, feed, standing, omega }) =>
          (isOwn ? node.coherence.feed?.name === name : (feed ?? standing) !== undefined) &&
          (hz === undefined || Math.abs((omega ?? 0) / (2 * Math.PI * hz) - 1) < 1e-6),
      ),
    slots(name, peerId = self.peerId) {
      const site = sitesOf(name).find((one) => one.peerId === peerId)
      return [...(site?.slots.values() ?? [])].toSorted((a, b) => a.number - b.number)
    },
    onSlot(listener) {
      listeners.add(listener)
      return () => void listeners.delete(listener)
    },
  }
}

function warmUpOf(node: NodeContext, settings: SignalSettings): number | undefined {
  const { rhythmSites } = node.referenceFacts()
  const willSwitch = rhythmSites >= 2 && node.chain.state.policy.reference === 'auto'
  return node.reference() === 'mesh' || willSwitch
    ? ((WARM_UP_SLOTS + 2) * shapeOf(settings).slotUs) / 1e6
    : node.coherence.warmUpS
}

function unheard(node: NodeContext, name: string): CodedError {
  if (holds(node.membership.self.allow, ['signal.read']))
    return new CodedError('E_NO_SIGNAL', `no reachable node has a signal ${name}`, {
      hint: suggest`${kairos('signal ls')} lists the signals; another operator must first run ${elsewhere('signal set', [name, '--share', node.membership.self.cell], { on: 'cells' })}`,
    })
  const message = `this node has no signal ${name}, and lacks the right signal.read to hear those of other nodes`
  return new CodedError('E_NO_SIGNAL', message, { hint: 'ask a full node' })
}

/** The node opens the port with its own rights, and a terminal looks like any other port. */
function requireOwnerForPort({ serial }: SignalSettings, caller: Caller): void {
  if (serial !== undefined && caller !== OWNER)
    throw new CodedError('E_SIGNAL_SERIAL', 'only the owner of the node can choose a serial port', {
      hint: 'run the command on the node’s machine, without a token',
    })
}

function demandNeeds(caller: Caller, settings: SignalSettings): void {
  for (const { action, resource } of needsOf(settings)) demand(caller, action, resource)
}

/** Hands in the terms of a kept signal, and says why if the cell does not take them. */
function keepProblemOf(registry: Registry, name: string): Promise<{ keepProblem?: string }> {
  const timeout = AbortSignal.timeout(CELL_MS)
  return unlessAborted(registry.readingWriterOf(name)?.recorder.drain() ?? Promise.resolve(), timeout).then(
    () => ({}),
    (error: unknown) => ({ keepProblem: timeout.aborted ? 'it does not answer' : messageOf(error) }),
  )
}

interface Parts {
  acting: Acting
  registry: Registry
  reference: MeshReference
  signals: Signals & SensorSignals
}

function traceOf(site: Site): Pick<SignalSite, 'trace' | 'levels'> {
  const trace = traceFrequency(site)
  if (site.omega !== null || site.hasOnlyPhases) return { trace }
  const slots = [...site.slots.values()].toSorted((a, b) => a.number - b.number)
  return { trace, levels: slots.map(({ number, value }) => [(number * site.slotUs) / 1000, value]) }
}

/** Adds what only the view of a single signal has. */
function addDetails(
  comparison: SignalComparison,
  { registry, reference, signals }: Parts,
  hasTrace = false,
): SignalComparison {
  const { name, sites } = comparison
  const [own, deepMaster] = [registry.own.get(name), reference.describeHour(name)]
  const quick = own instanceof NamedSignal && own.emissary
  const traces = new Map(hasTrace ? signals.sitesOf(name).map((site) => [site.peerId, traceOf(site)]) : [])
  return {
    ...comparison,
    sites: sites.map((site) => ({ ...site, ...traces.get(site.peerId) })),
    ...(quick && { quickEmissary: { value: own.isStalled ? null : quick.value, last: quick.last ?? null } }),
    ...(deepMaster && { deepMaster }),
  }
}

function createReadHandlers(node: NodeContext, parts: Parts): Handler[] {
  const { acting, signals } = parts
  return [
    serve(listSignals, ({ caller }) => {
      const names = acting.view.names().filter((name) => mayAccess(caller, 'signal.read', name))
      return { signals: names.flatMap((name) => acting.compare(name) ?? []) }
    }),
    serve(showSignal, ({ params: { name, reference, trace } }) => {
      const compared = acting.compare(name, reference)
      if (compared === undefined) throw unheard(node, name)
      const comparison = addDetails(compared, parts, trace)
      return holds(node.membership.self.allow, ['signal.read'])
        ? comparison
        : { ...comparison, isLimited: true as const }
    }),
    serve(watchSignal, async (call) => {
      const { name, ...wanted } = call.params
      if (!(await acting.hearsOf(name, call.signal))) throw unheard(node, name)
      const own = parts.registry.own.get(name)
      if (wanted.disturbances && !(own instanceof NamedSignal && own.emissary))
        throw new CodedError(
          'E_INVALID_INPUT',
          `this node has no sensor of ${name} that could announce a disturbance`,
          {
            hint: 'run the command at a site that measures it as a rhythm of 10 Hz or more, or leave out --disturbances',
          },
        )
      return ndjson(call, acting.watch(name, wanted, call.signal), { live: true })
    }),
    serve(listSignalEvents, async ({ params, signal }) => {
      const isHeard = await acting.hearsOf(params.name, signal)
      const listed = await listEvents(node, params, signals.sitesOf(params.name))
      if (!isHeard && listed.events.length + listed.siteEvents.length === 0) throw unheard(node, params.name)
      return listed
    }),
  ]
}

/** A later signal of the same name is private, unless other sites or kept readings still need the share. */
async function endUnusedShare(node: NodeContext, { signals }: Parts, name: string, signal: AbortSignal): Promise<void> {
  const { cellState, membership } = node
  if (cellState === undefined || shareOf(cellState.tree, 'signal', name) === undefined) return
  if (signals.sitesOf(name).some(({ peerId }) => membership.recall(peerId)?.cell === membership.self.cell)) return
  await recordShare(node, { kind: 'signal', name, audience: PRIVATE }, signal)
}

function handlersOf(node: NodeContext, parts: Parts): Handler[] {
  const { registry } = parts
  return [
    serve(addSignal, async ({ params: { share, ...given }, caller, signal }) => {
      requireOwnerForPort(given, caller)
      const audience = await checkShare(node, share)
      const params = await registry.completeSettings(given, signal)
      const token = await registry.add(params)
      if (audience !== undefined)
        await recordShare(node, { kind: 'signal', name: params.name, audience }, signal).catch(
          async (error: unknown) => {
            // The secret would be lost with the answer.
            await registry.remove(params.name)
            throw error
          },
        )
      const warmUpS = params.chain === true ? warmUpOf(node, params) : undefined
      const added = { name: params.name, slotS: shapeOf(params).slotUs / 1e6, token, ...(warmUpS && { warmUpS }) }
      return { ...added, ...(await keepProblemOf(registry, params.name)) }
    }),
    serve(changeSignal, async ({ params: { share, ...params }, caller, signal }) => {
      requireOwnerForPort(params, caller)
      const [{ name }, audience] = [params, await checkShare(node, share)]
      // The audience belongs to the cell, so any of its nodes can set it, whichever has the sensor.
      const isOnlySharing = audience !== undefined && Object.keys(params).length === 1
      const changed = isOnlySharing
        ? { token: null, segments: 0 }
        : await registry.change(params, (settings) => demandNeeds(caller, settings), signal)
      if (audience !== undefined) await recordShare(node, { kind: 'signal', name, audience }, signal)
      return { name, ...changed, ...(await keepProblemOf(registry, name)) }
    }),
    serve(forgetReadings, async ({ params: { name, site }, signal }) => {
      return { name, site, blocks: await (await node.load(readings)).forget(name, site, signal) }
    }),
    serve(removeSignal, async ({ params: { name }, caller, signal }) => {
      const settings = { ...registry.settingsOf(name), name }
      demandNeeds(caller, settings)
      await registry.remove(name)
      if (settings.keepS === undefined) await endUnusedShare(node, parts, name, signal)
      return { name }
    }),
  ]
}
