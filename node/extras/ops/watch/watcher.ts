import { diskAction, fillingOf, fillingText } from '../prediction/index.ts'
import type { Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { signals as signalsFeature, type Signals } from '../../../sensing/signals/index.ts'
import { AlertTracker, covers, isFact, slug, type Entry } from './tracker.ts'
import { CHAIN_ALERTS, chainFacts, listSiteFacts } from './chain-facts.ts'
import type { WatchConfig } from './config.ts'
import { History } from './history.ts'
import { absentMembers, findingFacts, isAsleep, nodeFacts } from './node-facts.ts'
import { Readings } from './readings.ts'
import type { Alert, Change } from './routes.ts'
import { SeriesSet } from './series.ts'
import { createSettings, type Settings, type Silence } from './settings.ts'
import { SignalFacts, UNHEARD_MS, type Verdict } from './signal-facts.ts'
import type { Alerts, Condition, SeriesHistory } from './types.ts'

/** One look compares at most this many signals, in turn, so that its cost has a bound. */
const SIGNALS_PER_LOOK = 32
const DAY_MS = 86_400_000

interface State {
  entries: Entry[]
  together: [string, string[]][]
  silences: [string, number][]
  relearned: [string, number][]
  lastFactMs: number | null
}

/** Gathers the conditions of all sources, and keeps the alerts that come of them. */
export class Watcher implements Alerts {
  readonly settings: Settings
  readonly series: SeriesSet
  readonly readings: Readings
  readonly changes: History
  /** The alerts that could not be judged in the last look. */
  unknown: ReadonlySet<string> = new Set()
  onChange: (change: Change) => void = () => undefined
  readonly #node: NodeContext
  readonly #config: WatchConfig
  readonly #tracker: AlertTracker
  readonly #startedMs: number
  readonly #signalFacts: SignalFacts
  /** The one that was judged longest ago comes first. */
  readonly #verdicts = new Map<string, Verdict>()
  /** What the alerts from before the start are about, until that signal is heard. */
  readonly #unheard = new Set<string>()
  #signals: Signals | undefined
  #findings: Condition[] | undefined
  #plan: Finding | undefined
  #examining: Promise<void> | undefined
  #filling: Condition[] | undefined
  #silences = new Map<string, number>()
  #relearned = new Map<string, number>()
  #lastFactMs: number | undefined
  #storedTogether = '[]'
  #isChanged = false

  constructor(node: NodeContext, config: WatchConfig) {
    const { now } = node.clock
    const [forMs, stepMs] = [config.for_s * 1000, config.step_s * 1000]
    this.#node = node
    this.#config = config
    this.#startedMs = now()
    this.#tracker = new AlertTracker(forMs)
    this.#signalFacts = new SignalFacts({
      forMs,
      maxLagMs: config.max_lag_s && config.max_lag_s * 1000,
      startedMs: now(),
    })
    this.settings = createSettings(node)
    this.changes = new History(node.store('alerts'), node.events)
    const onOverBudget = (id: string, text: string): void => this.#note({ change: 'over-budget', id, text })
    this.series = new SeriesSet({ store: node.store('series'), stepMs, budget: config.budget, now, onOverBudget })
    this.readings = new Readings(node, this.series, stepMs)
  }

  async open(): Promise<void> {
    await Promise.all([this.series, this.changes, ...Object.values(this.settings)].map((part) => part.open()))
    const stored = await this.#node.store('alerts').get('state')
    if (stored === undefined) return
    const state = JSON.parse(Buffer.from(stored).toString()) as State
    const nowMs = this.#node.clock.now()
    // Nobody looked while the node was down, so that time counts neither for firing nor for resolving.
    for (const entry of state.entries)
      this.#tracker.entries.set(entry.id, { ...entry, exposedMs: nowMs, lastMs: nowMs })
    for (const { id } of state.entries) this.#unheard.add(id.split('/')[1] ?? '')
    for (const [name, sites] of state.together) this.#signalFacts.together.set(name, sites)
    this.#silences = new Map(state.silences)
    this.#relearned = new Map(state.relearned)
    this.#lastFactMs = state.lastFactMs ?? undefined
  }

  /** Runs the checks of `doctor`, or joins the run that is under way. */
  examine(): Promise<void> {
    const { operations, clock } = this.#node
    return (this.#examining ??= operations
      .doctor()
      .then((findings) => {
        this.#findings = findingFacts(findings, clock.now(), this.#node.coherence.feed?.name)
        this.#plan = findings.find(({ isDiagnosed, actions }) => isDiagnosed && actions)
      })
      .finally(() => (this.#examining = undefined)))
  }

  async forecastDisks(): Promise<void> {
    const conditions: Condition[] = []
    for (const name of ['disk', 'filesystem'] as const) {
      const history = await this.history(name)
      const filling = history && fillingOf(history, DAY_MS)
      if (filling === undefined) continue
      const [text, action] = [`${name}: ${fillingText(filling)}`, diskAction(name)]
      conditions.push({
        id: `filling/${name}`,
        text,
        action,
        severity: 'warning',
        scope: 'node',
        causes: name === 'disk' ? ['quota'] : [],
      })
    }
    this.#filling = conditions
  }

  /** @param isThorough - whether to compare all signals */
  async look(isThorough = false): Promise<void> {
    const isWitness = this.#node.membership.self.role === 'witness'
    const witnessed = isWitness ? await (await import('./witness-facts.ts')).witnessFacts(this.#node) : []
    const nowMs = this.#node.clock.now()
    const absent = absentMembers(this.#node)
    this.#followSettings()
    const verdicts = this.#judgeSignals(absent, nowMs, isThorough)
    const { chain } = this.#node
    const summary = chain.summary()
    // An epoch without a frequency does not say that an incident has ended.
    const isSigned = chain.isCurrent && !chain.contact.isCutOff
    const isUnsure =
      !isSigned || (summary.reference === 'mesh' && summary.t !== null && summary.frequency === undefined)
    const agreed = isSigned ? chainFacts(summary, chain.state.policy, nowMs) : []
    const conditions = [
      ...agreed,
      ...nodeFacts(this.#node, this.#config, absent, this.#plan),
      ...witnessed,
      ...(this.#findings ?? []),
      ...(this.#filling ?? []),
      ...verdicts.flatMap((verdict) => verdict.conditions),
      ...this.series.look(),
      // These come last, because a large outage has more of them than there are places for alerts.
      ...listSiteFacts(this.#node.siteEvents.present, agreed, nowMs),
    ].filter(({ id }) => !this.#config.ignore.some((pattern) => covers(pattern, id)))
    const isUnseen = (id: string): boolean => this.#isUnseen(id, nowMs)
    this.unknown = new Set([
      ...verdicts.flatMap(({ unknown }) => unknown),
      ...(isUnsure ? CHAIN_ALERTS : []),
      ...this.#tracker.entries.keys().filter(isUnseen),
    ])
    if (this.alerts().some(isAlarming)) this.#lastFactMs = nowMs
    for (const { change, entry } of this.#tracker.step({ nowMs, conditions, unknown: this.unknown }))
      this.#note({ change, id: entry.id, text: entry.text, alert: this.#alertOf(entry) })
    await this.save()
  }

  /** Looks at everything now. */
  async refresh(): Promise<void> {
    await this.examine()
    await this.look(true)
  }

  async save(isLast = false): Promise<void> {
    const together = [...this.#signalFacts.together]
    const togetherText = JSON.stringify(together)
    if (this.#isChanged || togetherText !== this.#storedTogether) {
      this.#isChanged = false
      this.#storedTogether = togetherText
      const state: State = {
        entries: [...this.#tracker.entries.values()],
        together,
        silences: [...this.#silences],
        relearned: [...this.#relearned],
        lastFactMs: this.lastFactAtMs() ?? null,
      }
      const value = Buffer.from(JSON.stringify(state))
      await this.#node.store('alerts').batch([{ type: 'put', key: 'state', value }, ...this.changes.takeWrites()])
    }
    await this.series.save(isLast)
  }

  alerts(): Alert[] {
    return [...this.#tracker.entries.values()].map((entry) => this.#alertOf(entry))
  }

  /** The silences that have not ended. */
  silences(): [id: string, silence: Silence][] {
    return [...this.settings.silences.all()].filter(([, { untilMs }]) => untilMs > this.#node.clock.now())
  }

  knows(name: string): boolean {
    return this.series.named(name).length > 0 || this.#signalFacts.together.has(name)
  }

  async facts(): Promise<Alert[]> {
    await this.refresh()
    return this.alerts().filter(isFact)
  }

  lastFactAtMs(): number | undefined {
    const isFiring = this.alerts().some(isAlarming)
    return isFiring ? this.#node.clock.now() : this.#lastFactMs
  }

  firedSince(ms: number): Alert[] {
    return this.changes.changes.flatMap(({ change, time, alert }) =>
      change === 'firing' && Date.parse(time) >= ms ? [alert!] : [],
    )
  }

  async history(given: string): Promise<SeriesHistory | undefined> {
    const [name] = this.series.named(given)
    const history = name === undefined ? undefined : await this.series.history(name)
    return history && { ...history, limit: this.readings.limits.get(name!) }
  }

  /** After a start, an alert cannot be judged until its source has been heard. */
  #isUnseen(id: string, nowMs: number): boolean {
    const [kind, subject = ''] = id.split('/')
    if (kind === 'stalled' || kind === 'different' || kind === 'lag')
      return this.#unheard.has(subject) && nowMs - this.#startedMs < UNHEARD_MS
    return (kind === 'filling' ? this.#filling : this.#findings) === undefined
  }

  #alertOf({ exposedMs: _exposed, lastMs: _last, ...alert }: Entry): Alert {
    return { ...alert, isSilenced: this.#silences.keys().some((pattern) => covers(pattern, alert.id)) }
  }

  #note(change: Omit<Change, 'time'>): void {
    const whole = { time: new Date(this.#node.clock.now()).toISOString(), ...change }
    this.#isChanged = true
    this.changes.add(whole)
    this.onChange(whole)
  }

  /** Acts on what was set through any node of the cell. */
  #followSettings(): void {
    const silences = this.silences()
    for (const [id, { untilMs, reason }] of silences) {
      const text = `until ${new Date(untilMs).toISOString()}${reason === '' ? '' : `: ${reason}`}`
      if (this.#silences.get(id) !== untilMs) this.#note({ change: 'silenced', id, text })
    }
    const current = new Map(silences.map(([id, { untilMs }]) => [id, untilMs]))
    for (const id of this.#silences.keys())
      if (!current.has(id)) this.#note({ change: 'unsilenced', id, text: 'the silence has ended' })
    this.#silences = current
    const relearned = this.settings.relearned.all()
    for (const [name, atMs] of relearned) {
      if (this.#relearned.get(name) === atMs) continue
      this.series.relearn(name)
      this.#signalFacts.forget(name)
      this.#verdicts.delete(name)
      this.#isChanged = true
    }
    this.#relearned = relearned
  }

  #judgeSignals(absent: ReadonlyMap<string, string>, nowMs: number, isThorough: boolean): Verdict[] {
    const signals = this.#runningSignals()
    const names = new Set([...(signals?.names() ?? []), ...this.#signalFacts.together.keys()])
    for (const name of this.#verdicts.keys()) if (!names.has(name)) this.#verdicts.delete(name)
    for (const name of signals?.names() ?? []) if (this.#verdicts.has(name)) this.#unheard.delete(name)
    const due = [...names.values().filter((name) => !this.#verdicts.has(name)), ...this.#verdicts.keys()]
    for (const name of isThorough ? due : due.slice(0, SIGNALS_PER_LOOK)) {
      this.#verdicts.delete(name)
      this.#verdicts.set(
        name,
        this.#signalFacts.judge(signals ?? { compare: () => undefined }, name, absent, nowMs, (peerId) =>
          isAsleep(this.#node, peerId),
        ),
      )
    }
    return [...this.#verdicts.values()]
  }

  /** Signals are loaded when the mesh has one, and watching must not load them. */
  #runningSignals(): Signals | undefined {
    if (this.#signals !== undefined) return this.#signals
    try {
      this.#signals = this.#node.use(signalsFeature)
    } catch {
      return undefined
    }
    const { peerId: self } = this.#node.membership.self
    this.#signals.onSlot((event) => this.readings.takeSlot(event))
    for (const signal of this.#signals.names()) {
      const slotUs = Math.round(1e6 * (this.#signals.compare(signal)?.slotS ?? 0))
      for (const slot of this.#signals.slots(signal))
        this.readings.takeSlot({ signal, peerId: self, isOwn: true, omega: null, slotUs, slot })
    }
    return this.#signals
  }
}

function isAlarming({ state, severity, isSilenced }: Alert): boolean {
  return state === 'firing' && severity === 'critical' && !isSilenced
}

/** The name under which the cell records that a series must relearn. All sites of a signal relearn together. */
export function relearnKey(name: string): string {
  return slug(name.replace(/^signal\//, '').split('@')[0]!)
}
