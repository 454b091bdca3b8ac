import { JOURNAL_PACE_S, quantise } from '../../sensing/phase/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { watchCalls } from './calls.ts'
import { LAYERS, type EntryKind, type PhaseEntry, type UntimedEntry } from './entries.ts'
import type { Journal } from './journal.ts'

/** The interval between two coherence values, which gives 8640 a day. */
const PHASE_MS = 1000 * JOURNAL_PACE_S
/** The interval while only other nodes have a signal. */
const LISTENING_MS = 60_000
/** The interval while the mesh has no signal, so that an idle node writes little. */
export const SILENT_MS = 600_000
/** These events occur every second or matter only to live watchers. */
const UNNOTED = new Set(['coherence', 'epoch', 'gap', 'reminder', 'beat', 'register'])
/** A removed node that still runs is refused every second, and a repair moves many copies. Each is noted only this often. */
const REPEAT_MS = 3_600_000
const MAX_REPEATING = 1024

type Sources = Pick<
  NodeContext,
  'config' | 'scheduler' | 'events' | 'coherence' | 'pool' | 'chain' | 'log' | 'headline'
>

/**
 * Records everything that the configuration selects.
 *
 * @returns `stop`, and `notePhase`, which records the coherence at once
 */
export function listen(node: NodeContext, say: Journal['say']): { stop(): void; notePhase(): void } {
  const noted = kindsOf(node.config)
  const log = node.config.logging.witness_logs ? node.log.forComponent('kairos:journal') : undefined
  const write = (said: UntimedEntry, isPeriodic = false): void => {
    say(said, isPeriodic)
    log?.debug('noted', { ...said })
  }
  const note = (said: UntimedEntry, isPeriodic = false): void => {
    if (noted.has(said.kind)) write(said, isPeriodic)
  }
  const stopped = new AbortController()
  const isDue = { emissary: paced(node.config, 'emissary'), master: paced(node.config, 'master') }
  let notedAt = -Infinity
  let notedState = ''
  // A change of these is noted at once, because the next periodic entry may be ten minutes away.
  const describeState = (): string => {
    const { tGlobal } = node.headline.values()
    return `${node.pool.global().isUnknown} ${tGlobal?.source} ${tGlobal?.isLocked}`
  }
  const notePhase = (isPeriodic = false): void => {
    notedAt = performance.now()
    notedState = describeState()
    note(phaseOf(node, isDue), isPeriodic)
  }
  const countLeftOut = noted.has('call') ? watchCalls(node, write, notePhase) : undefined
  const onTimer = (): void => {
    countLeftOut?.()
    const silentMs = performance.now() - notedAt
    const isHeard = node.coherence.isLive || node.pool.freshReports > 0
    const pauseMs = node.coherence.isLive ? 0 : isHeard ? LISTENING_MS : SILENT_MS
    if (notedState !== describeState()) notePhase()
    else if (silentMs > pauseMs - PHASE_MS / 2) notePhase(true)
  }
  void noteEvents(node, stopped.signal, (type, data) => {
    // The periodic values could miss the moment of the change.
    if (type === 'collapse' || type === 'clocks') notePhase()
    // The event `collapse` already records the lock of the signal that feeds the chain.
    if (type === 'lock' && (data as { chain?: boolean }).chain === true) return
    note({ kind: 'event', type, data })
  })
  notePhase()
  const task = node.scheduler.schedule([{ name: 'journal phase', everyMs: PHASE_MS, delayMs: PHASE_MS, run: onTimer }])
  const stop = (): void => {
    countLeftOut?.(true)
    void task.stop()
    stopped.abort()
  }
  return { stop, notePhase }
}

export function kindsOf({ memory, witnessing }: Sources['config']): ReadonlySet<EntryKind> {
  const layers: readonly string[] = witnessing.enabled ? witnessing.layers : []
  const kinds = (Object.keys(LAYERS) as EntryKind[]).filter((kind) => layers.includes(LAYERS[kind]))
  const isKept = (kind: EntryKind): boolean =>
    kind === 'phase' ? memory.coherence_history : kind !== 'seen' || memory.witness_logs
  return new Set(kinds.filter(isKept))
}

type Json = Extract<UntimedEntry, { kind: 'event' }>['data']

async function noteEvents(
  { events }: Sources,
  signal: AbortSignal,
  note: (type: string, data: Json) => void,
): Promise<void> {
  const notedAt = new Map<string, number>()
  const isRepeated = (key: string | undefined): boolean => {
    if (key === undefined) return false
    const now = performance.now()
    if (now - (notedAt.get(key) ?? -Infinity) < REPEAT_MS) return true
    if (notedAt.size >= MAX_REPEATING) notedAt.clear()
    notedAt.set(key, now)
    return false
  }
  // Watch from the node's first event, because the journal starts after the other parts.
  for await (const { type, data } of events.watch(0, signal))
    if (!UNNOTED.has(type) && !isRepeated(repeatKeyOf(type, data))) note(type, data as Json)
}

/** Events with the same key say the same. Most events have none. */
function repeatKeyOf(
  type: string,
  { peerId, code, side, change, reason }: Record<string, unknown>,
): string | undefined {
  if (type === 'peer.refused') return `${peerId} ${code} ${side}`
  return type === 'pin' && change === 'moved' ? `moved ${reason}` : undefined
}

/** Whether the value of a transducer is to be noted with the next entry. */
function paced({ kairos, ...config }: Sources['config'], transducer: 'emissary' | 'master'): () => boolean {
  const intervalMs = config[transducer].witness_interval * kairos.tau_scale * 1000
  let nextAt = -Infinity
  return () => {
    const now = performance.now()
    // Entries come a little early or late.
    if (now < nextAt - PHASE_MS / 2) return false
    nextAt = now + intervalMs
    return true
  }
}

/** Returns the entry of the present coherence, by default with the values of both transducers. */
export function phaseOf(
  node: Sources,
  isDue = { emissary: (): boolean => true, master: (): boolean => true },
): UntimedEntry {
  const { coherence, pool, chain } = node
  const { emissary, master } = coherence.document()
  const { t, nEff, collapsed } = coherence.engine.own
  const global = pool.global()
  return {
    kind: 'phase',
    own: coherence.isLive ? q30([t.re, t.im]) : null,
    emissary: emissary && isDue.emissary() ? q30(emissary.t) : null,
    master: master && isDue.master() ? q30(master.t) : null,
    nEff: Math.round(nEff * 1000),
    collapsed: coherence.isLive && collapsed,
    height: chain.state.height,
    mesh: global.isUnknown ? [0, 0] : q30(global.t),
    meshCollapsed: global.collapsed,
    reporting: global.isUnknown ? 0 : pool.freshReports,
    ...describeSync(node),
  }
}

function describeSync(node: Sources): Pick<PhaseEntry, 'clock' | 'global' | 'signal'> {
  const { tSync, tGlobal } = node.headline.values()
  const signal = tSync?.signal ?? tGlobal?.signal
  return {
    ...(tSync?.source === 'clocks' && { clock: [quantise(tSync.value), tSync.isInStep] }),
    global: tGlobal && [tGlobal.source, quantise(tGlobal.value), tGlobal.isLocked],
    ...(signal && { signal }),
  }
}

function q30([re, im]: readonly [number, number]): [number, number] {
  return [quantise(re), quantise(im)]
}
