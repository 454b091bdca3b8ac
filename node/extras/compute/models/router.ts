import { labelsOf, pinOf } from '../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { callNode, streamNode } from '../../../mesh/calls/index.ts'
import { currentMembers, type CellState } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { checkRunnable, engineFormatOf } from './engines/installed.ts'
import { isCalled } from './engines/servers.ts'
import { begun, failOver, type Answer, type Inference } from './inference.ts'
import { sizeOf, type Manifest } from './manifest.ts'
import type { Member } from './member.ts'
import { jsonBytes, readMessages } from './messages.ts'
import { runOnMember, stateOfMember } from './peer-routes.ts'
import { rank } from './ranking.ts'
import { noModel, type Registry } from './registry.ts'
import type { Job, MemberState, ModelRow, PsDocument } from './schemas.ts'
import type { Model } from './types.ts'

const STATE_TIMEOUT_MS = 10_000
/** Once a member that can run the model has answered, the others have this long. */
const GRACE_MS = 500
const MANIFEST_TIMEOUT_MS = 5000

interface Report {
  peerId: string
  state: MemberState
}

/** Sends each request to the best member of the cell, on a full node. */
export class Router implements Inference {
  readonly #node: NodeContext
  readonly #cell: CellState
  readonly #registry: Registry
  readonly #member: Member
  readonly #self: string

  constructor(node: NodeContext, cell: CellState, registry: Registry, member: Member) {
    this.#node = node
    this.#cell = cell
    this.#registry = registry
    this.#member = member
    this.#self = node.membership.self.peerId
  }

  async list(signal: AbortSignal): Promise<ModelRow[]> {
    await this.#registry.catchUp()
    const { catalog } = this.#registry
    const own = catalog.names().map(async (name): Promise<ModelRow[]> => {
      const [current] = await catalog.versions(name)
      return current === undefined
        ? []
        : [{ name, cid: current.cid, time: current.time, ...factsOf(await this.manifest(current.cid, signal)) }]
    })
    const [rows, reports] = await Promise.all([Promise.all(own), this.#gather(signal)])
    const byName = new Map(rows.flat().map((row) => [row.name, row]))
    for (const { name, server } of reports.flatMap(({ state }) => state.served))
      if (!byName.has(name)) byName.set(name, { name, cid: null, time: null, ...factsOf(undefined), format: server })
    return [...byName.values()]
  }

  /** @returns undefined if the manifest cannot be read soon */
  manifest(cid: string, signal: AbortSignal): Promise<Manifest | undefined> {
    const deadline = anySignal([signal, AbortSignal.timeout(MANIFEST_TIMEOUT_MS)])
    return this.#registry.manifest(cid, deadline).catch(() => undefined)
  }

  async ps(signal: AbortSignal): Promise<PsDocument> {
    const reports = await this.#gather(signal)
    const missing = this.#members().filter((peerId) => !reports.some((report) => report.peerId === peerId))
    const answered = reports.map(({ peerId, state }) => ({ node: this.nameOf(peerId), ...state }))
    return {
      members: answered.sort((a, b) => a.node.localeCompare(b.node)),
      silent: missing.map((id) => this.nameOf(id)),
    }
  }

  async run(name: string, job: Job, signal: AbortSignal): Promise<Answer> {
    const model = await this.#registry.find(name, signal)
    if (model !== undefined) checkRunnable(model, job.type)
    const cid = model?.cid ?? null
    const attempt = async (peerId: string): Promise<Answer> => {
      const messages =
        peerId === this.#self
          ? this.#member.run(name, cid, job, signal)
          : readMessages(streamNode(this.#node, peerId, runOnMember, { name, cid, job: jsonBytes(job) }, { signal }))
      return { origin: { node: this.nameOf(peerId), cid }, messages: await begun(messages) }
    }
    const candidates = this.#candidates(name, model, signal)
    async function* attempts(): AsyncIterable<() => Promise<Answer>> {
      for await (const peerId of candidates) yield () => attempt(peerId)
    }
    return failOver(attempts(), signal)
  }

  /** Runs a model of the registry on this node, for input that must not leave it. */
  async runHere(name: string, job: Job, signal: AbortSignal): Promise<Answer> {
    const model = await this.#registry.get(name, signal)
    const { installed } = this.#member
    checkRunnable(model, job.type)
    if (!installed.formats().includes(engineFormatOf(model.manifest))) throw installed.missing(model)
    const messages = await begun(this.#member.run(name, model.cid, job, signal))
    return { origin: { node: this.nameOf(this.#self), cid: model.cid }, messages }
  }

  nameOf(peerId: string): string {
    return this.#node.membership.member(peerId)?.name ?? peerId
  }

  /** Yields the members to try. Slow members are waited for only when the others have failed. */
  async *#candidates(name: string, model: Model | undefined, signal: AbortSignal): AsyncIterable<string> {
    const order = (reports: Report[]): Report[] => (model ? this.#rank(reports, model) : serving(reports, name))
    const tried = new Set<string>()
    const isIdleHere = this.#member.pool
      .list()
      .some(({ cid, state, running }) => cid === model?.cid && state === 'loaded' && running === 0)
    if (isIdleHere) yield* tried.add(this.#self)
    for (;;) {
      const untried = (reports: Report[]): Report[] => order(reports).filter(({ peerId }) => !tried.has(peerId))
      const found = untried(await this.#gather(signal, (reports) => untried(reports).length > 0))
      if (found.length === 0)
        throw model === undefined
          ? noModel(name)
          : this.#member.installed.missing(model, 'no reachable full node has it')
      for (const { peerId } of found) {
        tried.add(peerId)
        yield peerId
      }
    }
  }

  #rank(reports: Report[], { cid, manifest }: Model): Report[] {
    const { tree } = this.#cell
    const regionOf = (peerId: string) => labelsOf(tree, peerId).find(({ key }) => key === 'region')?.value
    const holders = pinOf(tree, cid)?.allocations ?? []
    const candidates = reports.map((report) => ({
      ...report,
      isSelf: report.peerId === this.#self,
      isHolder: holders.includes(report.peerId),
      isInRegion: regionOf(report.peerId) === regionOf(this.#self),
    }))
    return rank(candidates, { cid, format: engineFormatOf(manifest), bytes: sizeOf(manifest) })
  }

  #members(): string[] {
    return [...new Set([this.#self, ...currentMembers(this.#cell.tree).map(({ peerId }) => peerId)])]
  }

  /** Asks every connected member for its state. */
  async #gather(signal: AbortSignal, isEnough?: (reports: Report[]) => boolean): Promise<Report[]> {
    const reports: Report[] = []
    const late = new AbortController()
    const timers = [setTimeout(() => late.abort(), STATE_TIMEOUT_MS)]
    const deadline = anySignal([signal, late.signal])
    const ask = async (peerId: string): Promise<void> => {
      const isSelf = peerId === this.#self
      if (!isSelf && this.#node.network.link(peerId) === undefined) return
      const asked = isSelf
        ? this.#member.state()
        : callNode(this.#node, peerId, stateOfMember, {}, { signal: deadline })
      reports.push({ peerId, state: await asked })
      if (isEnough?.(reports) === true) timers.push(setTimeout(() => late.abort(), GRACE_MS))
    }
    await Promise.allSettled(this.#members().map(ask))
    timers.forEach(clearTimeout)
    signal.throwIfAborted()
    return reports
  }
}

function serving(reports: Report[], name: string): Report[] {
  return reports.filter(({ state }) => state.served.some((one) => isCalled(one.name, name)))
}

export function factsOf(manifest: Manifest | undefined): Pick<ModelRow, 'format' | 'task' | 'quantisation' | 'size'> {
  const { format = null, task = null, quantisation = null } = manifest ?? {}
  return { format, task, quantisation, size: manifest === undefined ? null : sizeOf(manifest) }
}
