import { DOMAIN, type ComplexQ30 } from '../../../../consensus/chain/index.ts'
import { rosterOf } from '../../../../consensus/chain/site-reports.ts'
import { Summariser } from '../../../../consensus/chain/summaries/summariser.ts'
import { cellMessageCodec, type CellMessage } from '../../../../consensus/chain/summaries/summary-messages.ts'
import { isCertified, openSummary, type SignedSummary } from '../../../../consensus/chain/summaries/summary.ts'
import { reportersAfter } from '../../../../consensus/chain/reports.ts'
import { siteReport } from '../../../../node/mesh/chain/epochs/epoch-ports.ts'
import { isReport, readReport } from '../../../../protocols/phase/index.ts'
import { CREATED, keysOf, TestMesh, TestNode } from './mesh.ts'

const LINK_MS = 10
export const OMEGA = 2 * Math.PI

/** The members of one cell with their summarisers, on a virtual clock and network. */
export class SummaryCell {
  readonly mesh: TestMesh
  /** In the order in which they propose. */
  readonly members: TestNode[]
  readonly sites: TestNode[]
  readonly summarisers: Map<TestNode, Summariser>
  readonly published: { summary: SignedSummary; at: number; by: TestNode }[] = []
  readonly told: { from: TestNode; message: CellMessage }[] = []
  /** Members that neither send nor receive. The others still take them for connected. */
  readonly hung = new Set<TestNode>()
  now = 0
  #timers: { at: number; run: () => void }[] = []

  constructor(members: number, sites: number) {
    this.mesh = new TestMesh({ a: members }, {}, 3)
    this.members = this.mesh.operator('a').members.map((key) => this.mesh.node(key))
    this.sites = Array.from({ length: sites }, (_, at) => new TestNode('a', `site-${at}`))
    this.summarisers = new Map(this.members.map((member) => [member, this.#summariser(member)]))
  }

  /** Signs a site's report for the open epoch, and delivers it to these members. */
  report(site: TestNode, t: ComplexQ30, to = this.members, seq = 1): Uint8Array {
    const bytes = this.mesh.report(site, t, undefined, seq, OMEGA)
    for (const member of to) if (!this.hung.has(member)) this.summarisers.get(member)!.report(this.#open(bytes)!)
    return bytes
  }

  tell(from: TestNode, message: CellMessage): void {
    this.told.push({ from, message })
    const bytes = cellMessageCodec.encode(message)
    this.#send(from, (to) => to.receive(from.key, cellMessageCodec.decode(bytes)))
  }

  advance(): void {
    this.mesh.advance()
    for (const summariser of this.summarisers.values()) summariser.look()
  }

  async run(ms: number): Promise<void> {
    const end = this.now + ms
    for (;;) {
      await new Promise(setImmediate)
      const [next] = this.#timers.sort((a, b) => a.at - b.at)
      if (next === undefined || next.at > end) break
      this.#timers.shift()
      this.now = next.at
      next.run()
    }
    this.now = end
  }

  #after(ms: number, run: () => void): () => void {
    const timer = { at: this.now + ms, run }
    this.#timers.push(timer)
    return () => void (this.#timers = this.#timers.filter((other) => other !== timer))
  }

  #send(from: TestNode, deliver: (to: Summariser) => void): void {
    for (const [member, summariser] of this.summarisers)
      if (member !== from && !this.hung.has(from) && !this.hung.has(member))
        this.#after(LINK_MS, () => deliver(summariser))
  }

  #open(bytes: Uint8Array) {
    const report = readReport(bytes, this.mesh.mesh)
    return isReport(report) ? siteReport(report, bytes) : undefined
  }

  #summariser(self: TestNode): Summariser {
    const { mesh } = this
    const roster = rosterOf(keysOf(this.sites))
    return new Summariser({
      cell: 'a',
      self: self.key,
      clock: { now: () => this.now, after: (ms, run) => this.#after(ms, run) },
      timeOfDay: () => CREATED + this.now,
      state: () => mesh.state,
      roster: () => roster,
      isConnected: () => true,
      sign: async (body) => self.sign(DOMAIN.summary, body),
      verify: mesh.ports.verify,
      open: (bytes) => this.#open(bytes),
      tell: (message) => this.tell(self, message),
      publish: (envelope) => {
        const summary = openSummary(mesh.mesh, envelope, mesh.ports.verify)!
        if (!isCertified(summary, reportersAfter(mesh.state))) throw new Error('a summary without a majority')
        this.published.push({ summary, at: this.now, by: self })
        this.summarisers.get(self)!.certified(summary, envelope)
        this.#send(self, (to) => to.certified(summary, envelope))
      },
    })
  }
}
