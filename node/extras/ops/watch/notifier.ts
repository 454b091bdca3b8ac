import { codeOf } from '../../../../protocols/shared/errors.ts'
import {
  ALL_BROWSERS,
  channels,
  type Channels,
  type LabelledAlert,
  type Message,
  type SharedMap,
} from '../channels/index.ts'
import { humanDuration } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { absentMembers, NO_QUORUM } from './node-facts.ts'
import type { Alert } from './routes.ts'
import type { SentAlert } from './settings.ts'
import type { Watcher } from './watcher.ts'

const REPEAT_MS = 60_000
/** A record of what was told must fit into one value of the agreed state, whatever its characters are. */
const MAX_TOLD_CHARS = 250
/** Eight channels, and the browsers. */
const MAX_TOLD_CHANNELS = 9

/** Sends each alert once, and once more when it is resolved. One notifier serves the node's alerts, and one the cell's. */
export class Notifier {
  readonly #node: NodeContext
  readonly #watcher: Watcher
  readonly #scope: Alert['scope']
  readonly #ledger: SharedMap<SentAlert>
  readonly #forMs: number
  /** What has been queued while the ledger does not say so yet. Null stands for a resolution. */
  readonly #unrecorded = new Map<string, SentAlert | null>()
  #speaksSinceMs: number | undefined
  #repeatedMs = -Infinity

  constructor(node: NodeContext, watcher: Watcher, scope: Alert['scope'], forMs: number) {
    this.#node = node
    this.#watcher = watcher
    this.#scope = scope
    this.#ledger = scope === 'cell' ? watcher.settings.toldByCell : watcher.settings.toldByNode
    this.#forMs = forMs
  }

  /** A message is queued before it is recorded, so a crash in between repeats it and never loses it. */
  async run(): Promise<void> {
    const { cellState, clock } = this.#node
    await this.#record()
    if (this.#scope === 'cell' && cellState?.isLeader === false) return void (this.#speaksSinceMs = undefined)
    if (this.#speaksSinceMs === undefined && this.#scope === 'cell') await this.#ledger.catchUp()
    const nowMs = clock.now()
    this.#speaksSinceMs ??= nowMs
    const told = this.#ledger.all()
    const named = this.#watcher.settings.to.all().get('all') ?? []
    const to = this.#node.ifRunning(channels)?.has(ALL_BROWSERS) ? [...named, ALL_BROWSERS] : named
    if (to.length + told.size === 0) return
    const service = await this.#node.load(channels)
    const alerts = this.#watcher.alerts()
    for (const alert of alerts) {
      if (alert.scope !== this.#scope || alert.state !== 'firing' || alert.isSilenced || !this.#speaksFor(alert))
        continue
      const before = told.get(alert.id)
      const fresh = to.filter((name) => before?.channels.includes(name) !== true && service.has(name))
      if (fresh.length > 0) await this.#fire(service, alert, alerts, fresh, before)
    }
    // A new leader, or a node that has just started, first takes the time to see for itself.
    const isSettled = nowMs - this.#speaksSinceMs >= this.#forMs
    for (const [id, one] of told)
      if (isSettled && !alerts.some((alert) => alert.id === id) && !this.#watcher.unknown.has(id))
        await this.#resolve(service, one)
    await this.#record()
    await this.#repeat(service)
  }

  /** Without a leader, the first of the voters that still reach each other speaks for them. */
  #speaksFor({ id }: Alert): boolean {
    if (id !== NO_QUORUM) return true
    const absent = absentMembers(this.#node)
    const self = this.#node.membership.self.peerId
    return !this.#node.cell!.status.voters.some((voter) => voter < self && !absent.has(voter))
  }

  async #fire(
    service: Channels,
    current: Alert,
    all: Alert[],
    fresh: string[],
    before: SentAlert | undefined,
  ): Promise<void> {
    const { id, kind, text, action, severity, scope, sinceMs } = current
    // The severity is a label, and Alertmanager would take another label for another alert.
    const alert = { id, kind, text, action, severity: before?.alert.severity ?? severity, scope, sinceMs }
    const effects = all.filter(({ cause }) => cause === id).map((effect) => effect.text)
    await notifyAll(service, fresh, this.#message(alert, effects.slice(0, 8)))
    const cut = (whole: string): string => whole.slice(0, MAX_TOLD_CHARS).toWellFormed()
    const channelsTold = [...(before?.channels ?? []), ...fresh].slice(-MAX_TOLD_CHANNELS)
    this.#unrecorded.set(id, { alert: { ...alert, text: cut(text), action: cut(action) }, channels: channelsTold })
  }

  async #resolve(service: Channels, { alert, channels: names }: SentAlert): Promise<void> {
    // A notice has no end that anybody waits for.
    if (alert.severity !== 'info') await notifyAll(service, names, this.#message(alert, [], this.#node.clock.now()))
    this.#unrecorded.set(alert.id, null)
  }

  async #record(): Promise<void> {
    for (const [id, told] of this.#unrecorded) {
      await this.#ledger.set(id, told)
      this.#unrecorded.delete(id)
    }
  }

  async #repeat(service: Channels): Promise<void> {
    if (performance.now() - this.#repeatedMs < REPEAT_MS) return
    this.#repeatedMs = performance.now()
    const told = [...this.#ledger.all().values()]
    for (const name of new Set(told.flatMap((one) => one.channels))) {
      const alerts = told
        .filter((one) => one.channels.includes(name))
        .map(({ alert }) => this.#labelled(alert, alert.text))
      await service.repeat(name, alerts)
    }
  }

  #message(alert: SentAlert['alert'], effects: string[], endsAtMs?: number): Message {
    const { cell, name } = this.#node.membership.self
    const where = alert.scope === 'cell' ? `in cell ${cell}` : `on ${name}`
    if (endsAtMs !== undefined) {
      const text = `Over after ${humanDuration((endsAtMs - alert.sinceMs) / 1000)}: ${alert.text}`
      return { title: `Resolved: ${alert.id} ${where}`, text, alerts: [{ ...this.#labelled(alert, text), endsAtMs }] }
    }
    const text = [alert.text, ...effects.map((effect) => `Also: ${effect}`), `What to do: ${alert.action}`].join('\n')
    const word = { info: 'Notice', warning: 'Warning', critical: 'Critical' }[alert.severity]
    return { title: `${word}: ${alert.id} ${where}`, text, alerts: [this.#labelled(alert, text)] }
  }

  /** The labels of a cell's alert name no node, so that they stay the same when the leader changes. */
  #labelled(
    { id, kind, text, action, severity, scope, sinceMs }: SentAlert['alert'],
    description: string,
  ): LabelledAlert {
    const { self, meshId } = this.#node.membership
    const labels = { alertname: kind, id, severity, mesh: meshId, cell: self.cell }
    const isOfCell = scope === 'cell' && this.#node.cell !== undefined
    return {
      labels: isOfCell ? labels : { ...labels, node: self.name },
      annotations: { summary: text, description, action },
      startsAtMs: sinceMs,
    }
  }
}

async function notifyAll(service: Channels, names: readonly string[], message: Message): Promise<void> {
  for (const name of names)
    await service.notify(name, message).catch((error: unknown) => {
      if (codeOf(error) !== 'E_NO_CHANNEL') throw error
    })
}
